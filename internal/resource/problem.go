package resource

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// maxProblems limits how many problems are listed in one error.
const maxProblems = 50

// Problem describes an invalid field of a resource and how to fix it.
type Problem struct {
	File    string
	Line    int // 0 if the problem has no line
	Field   string
	Message string
}

// String formats the problem on one line.
func (p Problem) String() string {
	where := p.File
	switch {
	case p.Line > 0 && where == "":
		where = fmt.Sprintf("line %d", p.Line)
	case p.Line > 0:
		where = fmt.Sprintf("%s:%d", where, p.Line)
	}
	if where != "" {
		where += ": "
	}
	if p.Field == "" {
		return where + p.Message
	}
	return where + strings.Join(strings.Fields(p.Field), " ") + " " + p.Message // a field name may contain line breaks
}

// Problems collects problems, so that they can be reported together.
type Problems []Problem

// Add appends a problem.
func (all *Problems) Add(p Problem) { *all = append(*all, p) }

// Err returns an Invalid error that lists one problem per line, or nil if there are none.
func (all Problems) Err() error {
	if len(all) == 0 {
		return nil
	}
	var lines []string
	for i, p := range all {
		if i == maxProblems {
			lines = append(lines, fmt.Sprintf("and %d more", len(all)-i))
			break
		}
		lines = append(lines, p.String())
	}
	e := errs.New(errs.Invalid, "%s", authz.RedactSecrets(strings.Join(lines, "\n")))
	for name, value := range map[string]string{"file": all[0].File, "field": all[0].Field} {
		if value != "" {
			e = e.With(name, value)
		}
	}
	if all[0].Line > 0 {
		e = e.With("line", fmt.Sprint(all[0].Line))
	}
	return e
}

// lines maps field paths to line numbers.
type lines map[string]int

// lineOf returns the line of a field, or of its nearest enclosing field.
func (l lines) lineOf(field string) int {
	for {
		if line, ok := l[field]; ok || field == "" {
			return line
		}
		field = field[:max(0, strings.LastIndexAny(field, ".["))]
	}
}

// sorted sorts the problems by line within each file, and preserves the order of the files.
func (all Problems) sorted() Problems {
	order := map[string]int{}
	for _, p := range all {
		if _, known := order[p.File]; !known {
			order[p.File] = len(order)
		}
	}
	slices.SortStableFunc(all, func(a, b Problem) int {
		if a.File != b.File {
			return order[a.File] - order[b.File]
		}
		return a.Line - b.Line
	})
	return all
}
