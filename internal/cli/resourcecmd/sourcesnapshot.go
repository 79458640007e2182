package resourcecmd

import (
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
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
	return fmt.Sprintf("snapshot: %d of %s", done, display.Count(uint64(len(tables)), "table"))
}

// maxSnapshotLines is the number of tables that describe lists in addition to those being read.
const maxSnapshotLines = 20

// printTableSnapshots prints the progress of a snapshot: first the tables being read, then pending and completed ones.
// It prints nothing if no snapshot is in progress.
func printTableSnapshots(a *command.App, o command.OutputFlag, tables []client.TableSnapshot) error {
	summary := snapshotSummary(tables)
	if summary == "" {
		return nil
	}
	rank := map[string]int{"pending": 1, "done": 2}
	slices.SortStableFunc(tables, func(x, y client.TableSnapshot) int { return rank[x.State] - rank[y.State] })
	fmt.Fprintf(a.Out, "\n%s\n", summary)
	list := display.NewTable(a.Out, o.Width(a.Env), display.Column{Title: "table", Min: 16}, display.Column{Title: "state"},
		display.Column{Title: "rows read", Right: true}, display.Column{Title: "estimated rows", Right: true})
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
			total = display.Thousands(t.RowsTotal)
		}
		if err := list.Row(t.Table, t.State, display.Thousands(t.RowsRead), total); err != nil {
			return err
		}
	}
	if err := list.Flush(); err != nil || omitted == 0 {
		return err
	}
	a.Note("… %s not shown; use -o json to list all", display.Count(omitted, "more table"))
	return nil
}
