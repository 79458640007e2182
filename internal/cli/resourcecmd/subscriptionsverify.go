package resourcecmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

type subscriptionsVerifyCmd struct {
	Table              []string `name:"table" sep:"none" placeholder:"TABLE" help:"Compare only this table, given as table or schema.table in the source database. Repeat the flag for several tables."`
	command.OutputFlag `embed:""`
	namedSubscription  `embed:""`
}

// Help returns the detailed help for gesta subscriptions verify.
func (subscriptionsVerifyCmd) Help() string {
	return `Compares the source and the target by checksums while both are in use, after waiting for any snapshot in progress. It
prints the keys of up to 100 differing rows for each table, and no other values. It requires the admin permission.

The exit code is 0 if all rows are equal, 1 if any differ, 4 if some rows or tables could not be compared, and 6 if the
subscription or a requested table does not exist, or no source captures a table for it.
--timeout limits each request, not the whole comparison.`
}

func (c *subscriptionsVerifyCmd) Run(a *command.App) error {
	return c.withClient(a, "", func(s *client.Client) error {
		p := verifyProgress{app: a, line: command.StartProgress(a.Env, "verifying", "rows"), noted: time.Now()}
		v, err := s.VerifySubscription(a.Ctx, c.Name, client.VerifyOptions{Tables: c.Table, Progress: p.update})
		p.line.Finish()
		if err != nil {
			return cmp.Or(a.Ctx.Err(), err)
		}
		if c.JSON() {
			err = a.PrintJSON(v)
		} else {
			err = printVerification(a, c.OutputFlag, v.Tables)
		}
		if err != nil {
			return err
		}
		a.Note("%s", verificationSummary(v))
		switch v.State {
		case "equal":
			return nil
		case "different":
			return command.ReportedError{Code: errs.Corrupt} // exit code 1
		}
		return command.ReportedError{Code: errs.Unavailable}
	})
}

// verifyNoteInterval is how often the progress of a verification is printed if standard error is not a terminal.
const verifyNoteInterval = 30 * time.Second

// verifyProgress shows the progress of a verification.
type verifyProgress struct {
	app     *command.App
	line    *command.Progress
	noted   time.Time
	waiting string
}

func (p *verifyProgress) update(v client.Verification) {
	done, rows, waiting := 0, uint64(0), ""
	for _, t := range v.Tables {
		rows += t.SourceRows
		if t.State == "pending" || t.State == "running" {
			waiting = t.Reason
		} else {
			done++
		}
	}
	phase := fmt.Sprintf("verifying: %d of %s done", done, display.Count(uint64(len(v.Tables)), "table"))
	p.line.SetPhase(phase, int64(rows), -1)
	if waiting != "" && waiting != p.waiting {
		p.waiting = waiting
		p.app.NoteAbove(p.line, "%s", waiting)
	}
	if !p.app.ErrTerminal && time.Since(p.noted) >= verifyNoteInterval {
		p.noted = time.Now()
		p.app.Note("%s, %s read", phase, display.Count(rows, "row"))
	}
}

// printVerification prints a line for each table, with those that are not equal last. It then prints the rows that are
// not equal, and the reasons.
func printVerification(a *command.App, o command.OutputFlag, tables []client.TableVerification) error {
	rank := map[string]int{"unverified": 1, "different": 2}
	slices.SortStableFunc(tables, func(x, y client.TableVerification) int { return rank[x.State] - rank[y.State] })
	name := func(t *client.TableVerification) string { return t.Table }
	if slices.ContainsFunc(tables, func(t client.TableVerification) bool { return t.Source != tables[0].Source }) {
		name = func(t *client.TableVerification) string { return t.Source + ": " + t.Table }
	}
	totals := display.NewTable(a.Out, o.Width(a.Env), display.Column{Title: "table", Min: 16}, display.Column{Title: "state"},
		display.Column{Title: "source rows", Right: true}, display.Column{Title: "target rows", Right: true},
		display.Column{Title: "missing", Right: true}, display.Column{Title: "extra", Right: true},
		display.Column{Title: "different", Right: true}, display.Column{Title: "unverified", Right: true})
	for i := range tables {
		t := &tables[i]
		err := totals.Row(name(t), t.State, display.Thousands(t.SourceRows), display.Thousands(t.TargetRows), lowerBoundText(t.Missing, t.Partial),
			lowerBoundText(t.Extra, t.Partial), lowerBoundText(t.Different, t.Partial), lowerBoundText(t.Unverified, t.Partial))
		if err != nil {
			return err
		}
	}
	if err := totals.Flush(); err != nil {
		return err
	}
	if err := printRowDifferences(a, tables, name); err != nil {
		return err
	}
	noteVerificationReasons(a, tables, name)
	return nil
}

// lowerBoundText formats a count that may be a lower bound.
func lowerBoundText(n uint64, partial bool) string {
	if partial {
		return display.Thousands(n) + "+"
	}
	return display.Thousands(n)
}

// printRowDifferences lists the rows that are not equal. It never truncates a key.
func printRowDifferences(a *command.App, tables []client.TableVerification, name func(*client.TableVerification) string) error {
	if !slices.ContainsFunc(tables, func(t client.TableVerification) bool { return len(t.Rows) > 0 }) {
		return nil
	}
	fmt.Fprintln(a.Out)
	rows := display.NewTable(a.Out, 0, display.Column{Title: "table"}, display.Column{Title: "row"}, display.Column{Title: "key"}, display.Column{Title: "columns"})
	for i := range tables {
		for _, r := range tables[i].Rows {
			if err := rows.Row(name(&tables[i]), r.Kind, r.Key, strings.Join(r.Columns, ", ")); err != nil {
				return err
			}
		}
	}
	return rows.Flush()
}

// noteVerificationReasons prints each distinct reason once, with the first table that it applies to.
func noteVerificationReasons(a *command.App, tables []client.TableVerification, name func(*client.TableVerification) string) {
	affected := map[string]uint64{}
	for _, t := range tables {
		affected[t.Reason]++
	}
	for i, t := range tables {
		switch n := affected[t.Reason]; {
		case t.Reason == "" || n == 0:
		case n == 1:
			a.Note("%s: %s", name(&tables[i]), t.Reason)
		default:
			a.Note("%s and %s: %s", name(&tables[i]), display.Count(n-1, "other table"), t.Reason)
		}
		delete(affected, t.Reason)
	}
}

// verificationSummary describes the result of a verification in one line.
func verificationSummary(v client.Verification) string {
	states := map[string]uint64{}
	var rows, differing, listed uint64
	partial := false
	for _, t := range v.Tables {
		states[t.State]++
		rows, differing, partial = rows+t.SourceRows, differing+t.Missing+t.Extra+t.Different, partial || t.Partial
		for _, r := range t.Rows {
			if r.Kind != "unverified" {
				listed++
			}
		}
	}
	all := display.Count(uint64(len(v.Tables)), "table")
	switch v.State {
	case "equal":
		return fmt.Sprintf("equal: %s, %s", all, display.Count(rows, "row"))
	case "unverified":
		return fmt.Sprintf("unverified: found no differences, but could not fully compare %d of %s", states["unverified"], all)
	}
	text := fmt.Sprintf("different: %d of %s", states["different"], all)
	if partial {
		text += ", at least " + display.Count(differing, "row")
	} else if differing > 0 {
		text += ", " + display.Count(differing, "row")
	}
	if listed < differing {
		text += fmt.Sprintf(" (%s listed)", display.Thousands(listed))
	}
	if n := states["unverified"]; n > 0 {
		text += "; could not fully compare " + display.Count(n, "other table")
	}
	return text
}
