package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
)

type subscriptionsVerifyCmd struct {
	Table             []string `name:"table" sep:"none" placeholder:"TABLE" help:"Compare only this table, given as table or schema.table in the source database. Repeat the flag for several tables."`
	output            `embed:""`
	namedSubscription `embed:""`
}

// Help returns the detailed help for gesta subscriptions verify.
func (subscriptionsVerifyCmd) Help() string {
	return `Compares the source and the target by checksums while both are in use, after waiting for any snapshot in progress. It
prints the keys of up to 100 differing rows for each table, and no other values. It requires the admin permission.

The exit code is 0 if all rows are equal, 1 if any differ, 4 if some rows or tables could not be compared, and 6 if the
subscription or a requested table does not exist, or no source captures a table for it.
--timeout limits each request, not the whole comparison.`
}

func (c *subscriptionsVerifyCmd) Run(a *app) error {
	return c.withClient(a, "", func(s *client.Client) error {
		p := verifyProgress{app: a, line: startProgress(a.Env, "verifying", "rows"), noted: time.Now()}
		v, err := s.VerifySubscription(a.ctx, c.Name, client.VerifyOptions{Tables: c.Table, Progress: p.update})
		p.line.finish()
		if err != nil {
			return cmp.Or(a.ctx.Err(), err)
		}
		if c.json() {
			err = a.printJSON(v)
		} else {
			err = a.printVerification(c.output, v.Tables)
		}
		if err != nil {
			return err
		}
		a.note("%s", verificationSummary(v))
		switch v.State {
		case "equal":
			return nil
		case "different":
			return reported{errs.Corrupt} // exit code 1
		}
		return reported{errs.Unavailable}
	})
}

// verifyNoteInterval is how often the progress of a verification is printed if standard error is not a terminal.
const verifyNoteInterval = 30 * time.Second

// verifyProgress shows the progress of a verification.
type verifyProgress struct {
	app     *app
	line    *progress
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
	phase := fmt.Sprintf("verifying: %d of %s done", done, count(uint64(len(v.Tables)), "table"))
	p.line.setPhase(phase, int64(rows), -1)
	if waiting != "" && waiting != p.waiting {
		p.waiting = waiting
		p.app.noteAbove(p.line, "%s", waiting)
	}
	if !p.app.ErrTerminal && time.Since(p.noted) >= verifyNoteInterval {
		p.noted = time.Now()
		p.app.note("%s, %s read", phase, count(rows, "row"))
	}
}

// printVerification prints a line for each table, with those that are not equal last. It then prints the rows that are
// not equal, and the reasons.
func (a *app) printVerification(o output, tables []client.TableVerification) error {
	rank := map[string]int{"unverified": 1, "different": 2}
	slices.SortStableFunc(tables, func(x, y client.TableVerification) int { return rank[x.State] - rank[y.State] })
	name := func(t *client.TableVerification) string { return t.Table }
	if slices.ContainsFunc(tables, func(t client.TableVerification) bool { return t.Source != tables[0].Source }) {
		name = func(t *client.TableVerification) string { return t.Source + ": " + t.Table }
	}
	totals := newTable(a.Out, o.width(a.Env), column{title: "table", min: 16}, column{title: "state"},
		column{title: "source rows", right: true}, column{title: "target rows", right: true},
		column{title: "missing", right: true}, column{title: "extra", right: true},
		column{title: "different", right: true}, column{title: "unverified", right: true})
	for i := range tables {
		t := &tables[i]
		err := totals.row(name(t), t.State, thousands(t.SourceRows), thousands(t.TargetRows), atLeast(t.Missing, t.Partial),
			atLeast(t.Extra, t.Partial), atLeast(t.Different, t.Partial), atLeast(t.Unverified, t.Partial))
		if err != nil {
			return err
		}
	}
	if err := totals.flush(); err != nil {
		return err
	}
	if err := a.printRowDifferences(tables, name); err != nil {
		return err
	}
	a.noteVerificationReasons(tables, name)
	return nil
}

// atLeast formats a count that may be a lower bound.
func atLeast(n uint64, partial bool) string {
	if partial {
		return thousands(n) + "+"
	}
	return thousands(n)
}

// printRowDifferences lists the rows that are not equal. It never truncates a key.
func (a *app) printRowDifferences(tables []client.TableVerification, name func(*client.TableVerification) string) error {
	if !slices.ContainsFunc(tables, func(t client.TableVerification) bool { return len(t.Rows) > 0 }) {
		return nil
	}
	fmt.Fprintln(a.Out)
	rows := newTable(a.Out, 0, column{title: "table"}, column{title: "row"}, column{title: "key"}, column{title: "columns"})
	for i := range tables {
		for _, r := range tables[i].Rows {
			if err := rows.row(name(&tables[i]), r.Kind, r.Key, strings.Join(r.Columns, ", ")); err != nil {
				return err
			}
		}
	}
	return rows.flush()
}

// noteVerificationReasons prints each distinct reason once, with the first table that it applies to.
func (a *app) noteVerificationReasons(tables []client.TableVerification, name func(*client.TableVerification) string) {
	affected := map[string]uint64{}
	for _, t := range tables {
		affected[t.Reason]++
	}
	for i, t := range tables {
		switch n := affected[t.Reason]; {
		case t.Reason == "" || n == 0:
		case n == 1:
			a.note("%s: %s", name(&tables[i]), t.Reason)
		default:
			a.note("%s and %s: %s", name(&tables[i]), count(n-1, "other table"), t.Reason)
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
	all := count(uint64(len(v.Tables)), "table")
	switch v.State {
	case "equal":
		return fmt.Sprintf("equal: %s, %s", all, count(rows, "row"))
	case "unverified":
		return fmt.Sprintf("unverified: found no differences, but could not fully compare %d of %s", states["unverified"], all)
	}
	text := fmt.Sprintf("different: %d of %s", states["different"], all)
	if partial {
		text += ", at least " + count(differing, "row")
	} else if differing > 0 {
		text += ", " + count(differing, "row")
	}
	if listed < differing {
		text += fmt.Sprintf(" (%s listed)", thousands(listed))
	}
	if n := states["unverified"]; n > 0 {
		text += "; could not fully compare " + count(n, "other table")
	}
	return text
}
