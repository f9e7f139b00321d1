package scenario

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"ticketing/model/fault"
)

// A rate is a probability in ten-thousandths, or rateDrawn.
type rate int

const (
	rateOne   rate = 10_000
	rateDrawn rate = -1 // not zero, but left to the seed
)

// others stands for every fault that a list does not name.
const others = "others"

// Rates maps names of groups of faults to the rates that the user gave them.
type Rates map[string]rate

// ParseRates parses a list such as "drop=0.2,leader-change,others=0". A unique prefix can stand for a name. It returns
// an error for an unknown or repeated name and for a rate outside 0 to 1.
func ParseRates(list string) (Rates, error) {
	if list == "" {
		return nil, nil
	}
	rates := Rates{}
	for item := range strings.SplitSeq(list, ",") {
		name, r, err := parseItem(strings.TrimSpace(item))
		if err != nil {
			return nil, err
		}
		if _, ok := rates[name]; ok {
			return nil, fmt.Errorf("%s is given twice", name)
		}
		rates[name] = r
	}
	return rates, nil
}

func parseItem(item string) (name string, r rate, err error) {
	if item == others+"=0" {
		return others, 0, nil
	}
	prefix, number, hasRate := strings.Cut(item, "=")
	var names []string
	for g := range fault.Group(fault.NumGroups) {
		if strings.HasPrefix(g.String(), prefix) {
			names = append(names, g.String())
		}
	}
	if len(names) != 1 {
		return "", 0, fmt.Errorf("%.40q is neither one fault nor others=0; see 'ticketsim list faults'", item)
	}
	if !hasRate {
		return names[0], rateDrawn, nil
	}
	r, err = parseRate(number)
	return names[0], r, err
}

var rateSyntax = regexp.MustCompile(`^([01]|0?\.\d{1,4}|1\.0{1,4})$`)

func parseRate(number string) (rate, error) {
	if !rateSyntax.MatchString(number) {
		return 0, fmt.Errorf("the rate %.40q is not a number from 0 to 1 with at most 4 decimals", number)
	}
	whole, decimals, _ := strings.Cut(number, ".")
	n, err := strconv.Atoi(whole + (decimals + "0000")[:4])
	return rate(n), err
}

// String returns the one canonical list that [ParseRates] maps to rs.
func (rs Rates) String() string {
	var items []string
	for g := range fault.Group(fault.NumGroups) {
		switch r, ok := rs[g.String()]; {
		case r == rateDrawn:
			items = append(items, g.String())
		case ok:
			number := strings.TrimRight(fmt.Sprintf("%d.%04d", r/rateOne, r%rateOne), "0")
			items = append(items, g.String()+"="+strings.TrimSuffix(number, "."))
		}
	}
	if _, ok := rs[others]; ok {
		items = append(items, others+"=0")
	}
	return strings.Join(items, ",")
}
