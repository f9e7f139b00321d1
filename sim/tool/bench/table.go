package bench

import (
	"fmt"
	"io"
	"text/tabwriter"
)

// WriteTable writes rows as a table for people, with a heading.
func WriteTable(w io.Writer, rows []Row) error {
	width := 0
	for _, r := range rows {
		width = max(width, len(r.Outage))
	}

	// The writer aligns every column to the right, so the names are padded here.
	t := tabwriter.NewWriter(w, 0, 0, 0, ' ', tabwriter.AlignRight)
	fmt.Fprintf(t, "%-*s\t  grants/s\t  acquires\t  no lock\t\t  unanswered\t  hung\t  expired\t  pause\t  dials\t\n",
		width, "outage")
	for _, r := range rows {
		fmt.Fprintf(t, "%-*s\t%.1f\t%d\t%d\t %5.1f%%\t%d\t%d\t%d\t  %.1f s\t  %.1f\t\n", width, r.Outage,
			r.GrantsPerSecond(), r.Acquires, r.NoLock(), r.NoLockPercent(), r.Unanswered, r.Hung, r.Expired,
			r.Pause().Seconds(), float64(r.Dials)/float64(r.Runs))
	}
	return t.Flush()
}
