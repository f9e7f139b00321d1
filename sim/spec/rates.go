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

// Special rates.
const (
	RateOne   Rate = 10_000
	RateDrawn Rate = -1 // a nonzero rate chosen by the seed
)

// othersOff is the list item that disables all unlisted faults.
const othersOff = "others=0"

// Rates is the parsed form of [Spec.Faults]. Its maps contain only the groups and faults that are listed explicitly.
type Rates struct {
	ByGroup   map[fault.Group]Rate
	ByFault   map[fault.Fault]Rate
	OthersOff bool
}

// ParseRates parses a list such as "drop=0.2,leader-change,net.split,others=0". Group names may be abbreviated to a
// unique prefix. ParseRates returns an error if a name is unknown or repeated, if a rate is outside [0, 1], or if the
// list disables a fault but enables one of its variants.
func ParseRates(list string) (rates Rates, err error) {
	if list == "" {
		return rates, nil
	}
	rates.ByGroup = map[fault.Group]Rate{}
	rates.ByFault = map[fault.Fault]Rate{}
	for item := range strings.SplitSeq(list, ",") {
		if err := rates.add(strings.TrimSpace(item)); err != nil {
			return Rates{}, err
		}
	}

	for f := range fault.All {
		family := f.Row().Family
		if r, named := rates.ByFault[family]; named && r == 0 && rates.ByFault[f] != 0 {
			return Rates{}, fmt.Errorf("%v is a variant of %v, which is turned off", f, family)
		}
	}
	return rates, nil
}

func (rs *Rates) add(item string) error {
	if item == othersOff {
		rs.OthersOff = true
		return nil
	}

	name, _, _ := strings.Cut(item, "=")
	if f := fault.Named(name); f != fault.None {
		return addRate(rs.ByFault, f, item)
	}
	var groups []fault.Group
	for g := range fault.Groups {
		if strings.HasPrefix(g.String(), name) {
			groups = append(groups, g)
		}
	}
	if len(groups) != 1 {
		return fmt.Errorf("%.40q is neither a single fault nor others=0; see 'ticketsim list faults'", item)
	}
	return addRate(rs.ByGroup, groups[0], item)
}

// addRate parses the rate in item and stores it under k, which is a fault or a group.
func addRate[K comparable](rates map[K]Rate, k K, item string) (err error) {
	if _, ok := rates[k]; ok {
		return fmt.Errorf("%v is given twice", k)
	}
	rates[k] = RateDrawn
	if _, number, hasRate := strings.Cut(item, "="); hasRate {
		rates[k], err = parseRate(number)
	}
	return err
}

// checkNodes returns an error if rs enables a fault that requires more nodes than the cluster has.
func (rs Rates) checkNodes(nodes int) error {
	for f := range fault.All {
		row := f.Row()
		least := max(row.Nodes, row.Family.Row().Nodes)
		switch {
		case nodes >= least:
		case rs.ByFault[f] != 0:
			return fmt.Errorf("the fault %v needs at least %d nodes", f, least)
		case rs.ByGroup[row.Group] != 0 && !row.Secondary:
			return fmt.Errorf("the fault %v needs at least %d nodes", row.Group, least)
		}
	}
	return nil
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

// String returns rs as a canonical list in the format accepted by [ParseRates].
func (rs Rates) String() string {
	var items []string
	for g := range fault.Groups {
		if r, ok := rs.ByGroup[g]; ok {
			items = append(items, g.String()+r.suffix())
		}
	}
	for f := range fault.All {
		if r, ok := rs.ByFault[f]; ok {
			items = append(items, f.String()+r.suffix())
		}
	}
	if rs.OthersOff {
		items = append(items, othersOff)
	}
	return strings.Join(items, ",")
}

// suffix formats r as the suffix of a list item, such as "=0.2".
func (r Rate) suffix() string {
	if r == RateDrawn {
		return ""
	}
	number := strings.TrimRight(fmt.Sprintf("%d.%04d", r/RateOne, r%RateOne), "0")
	return "=" + strings.TrimSuffix(number, ".")
}
