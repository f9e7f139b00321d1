package bench

import (
	"fmt"
	"io"
	"text/tabwriter"
)

// WriteTable writes rows as a human-readable table with a header line. It fits 80 columns.
func WriteTable(w io.Writer, rows []Row) error {
	width := 0
	for _, r := range rows {
		width = max(width, len(r.Outage))
	}

	// The tabwriter right-aligns every column, so pad the names to keep them left-aligned.
	t := tabwriter.NewWriter(w, 0, 0, 0, ' ', tabwriter.AlignRight)
	fmt.Fprintf(t, "%-*s\t  grants/s\t  no lock\t\t  unanswered\t  hung\t  expired\t  pause\t  dials\t\n",
		width, "outage")
	for _, r := range rows {
		fmt.Fprintf(t, "%-*s\t%.1f\t%d\t %5.1f%%\t%d\t%d\t%d\t %.1f s\t %.1f\t\n", width, r.Outage,
			r.GrantsPerSecond(), r.NoLock(), r.NoLockPercent(), r.Unanswered, r.Hung, r.Expired,
			r.Pause().Seconds(), float64(r.Dials)/float64(r.Runs))
	}
	return t.Flush()
}
