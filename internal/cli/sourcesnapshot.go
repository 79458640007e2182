package cli

import (
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/client"
)

// snapshotSummary returns a text such as "snapshot: 3 of 16 tables", or "" if no snapshot is in progress.
func snapshotSummary(tables []client.TableSnapshot) string {
	done := 0
	for _, t := range tables {
		if t.State == "done" {
			done++
		}
	}
	if done == len(tables) {
		return ""
	}
	return fmt.Sprintf("snapshot: %d of %s", done, count(uint64(len(tables)), "table"))
}

// maxSnapshotLines is the number of tables that describe lists in addition to those being read.
const maxSnapshotLines = 20

// printTableSnapshots prints the progress of a snapshot: first the tables being read, then pending and completed ones.
// It prints nothing if no snapshot is in progress.
func (a *app) printTableSnapshots(o output, tables []client.TableSnapshot) error {
	summary := snapshotSummary(tables)
	if summary == "" {
		return nil
	}
	rank := map[string]int{"pending": 1, "done": 2}
	slices.SortStableFunc(tables, func(x, y client.TableSnapshot) int { return rank[x.State] - rank[y.State] })
	fmt.Fprintf(a.Out, "\n%s\n", summary)
	list := newTable(a.Out, o.width(a.Env), column{title: "table", min: 16}, column{title: "state"},
		column{title: "rows read", right: true}, column{title: "estimated rows", right: true})
	waiting, omitted := 0, uint64(0)
	for _, t := range tables {
		if t.State != "reading" {
			if waiting++; waiting > maxSnapshotLines {
				omitted++
				continue
			}
		}
		total := "unknown"
		if t.RowsTotal > 0 {
			total = thousands(t.RowsTotal)
		}
		if err := list.row(t.Table, t.State, thousands(t.RowsRead), total); err != nil {
			return err
		}
	}
	if err := list.flush(); err != nil || omitted == 0 {
		return err
	}
	a.note("… %s not shown; use -o json to list all", count(omitted, "more table"))
	return nil
}
