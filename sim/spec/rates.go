package spec

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"ticketing/model/fault"
)

// A Rate is a probability in ten-thousandths, or RateDrawn.
type Rate int

// Two rates.
const (
	RateOne   Rate = 10_000
	RateDrawn Rate = -1 // not zero, but left to the seed
)

// othersOff is the item that turns off every fault that a list does not name.
const othersOff = "others=0"

// Rates is the parsed form of [Spec.Faults].
type Rates struct {
	ByGroup   map[fault.Group]Rate // only the groups that the list names
	OthersOff bool
}

// ParseRates parses a list such as "drop=0.2,leader-change,others=0". A unique prefix can stand for a name. It returns
// an error for an unknown or repeated name and for a rate outside 0 to 1.
func ParseRates(list string) (rates Rates, err error) {
	if list == "" {
		return rates, nil
	}
	rates.ByGroup = map[fault.Group]Rate{}
	for item := range strings.SplitSeq(list, ",") {
		if err := rates.add(strings.TrimSpace(item)); err != nil {
			return Rates{}, err
		}
	}
	return rates, nil
}

func (rs *Rates) add(item string) (err error) {
	if item == othersOff {
		rs.OthersOff = true
		return nil
	}

	prefix, number, hasRate := strings.Cut(item, "=")
	var groups []fault.Group
	for g := range fault.Group(fault.NumGroups) {
		if strings.HasPrefix(g.String(), prefix) {
			groups = append(groups, g)
		}
	}
	if len(groups) != 1 {
		return fmt.Errorf("%.40q is neither one fault nor others=0; see 'ticketsim list faults'", item)
	}

	g := groups[0]
	if _, ok := rs.ByGroup[g]; ok {
		return fmt.Errorf("%v is given twice", g)
	}
	rs.ByGroup[g] = RateDrawn
	if hasRate {
		rs.ByGroup[g], err = parseRate(number)
	}
	return err
}

var rateSyntax = regexp.MustCompile(`^([01]|0?\.\d{1,4}|1\.0{1,4})$`)

func parseRate(number string) (Rate, error) {
	if !rateSyntax.MatchString(number) {
		return 0, fmt.Errorf("the rate %.40q is not a number from 0 to 1 with at most 4 decimals", number)
	}
	whole, decimals, _ := strings.Cut(number, ".")
	n, err := strconv.Atoi(whole + (decimals + "0000")[:4])
	return Rate(n), err
}

// String returns the one canonical list that [ParseRates] maps to rs.
func (rs Rates) String() string {
	var items []string
	for g := range fault.Group(fault.NumGroups) {
		switch r, ok := rs.ByGroup[g]; {
		case r == RateDrawn:
			items = append(items, g.String())
		case ok:
			number := strings.TrimRight(fmt.Sprintf("%d.%04d", r/RateOne, r%RateOne), "0")
			items = append(items, g.String()+"="+strings.TrimSuffix(number, "."))
		}
	}
	if rs.OthersOff {
		items = append(items, othersOff)
	}
	return strings.Join(items, ",")
}
