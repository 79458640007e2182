package sqlsink

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Statement is one of the user's own.
type Statement struct {
	// Field is where it stands in the declaration.
	Field, SQL string
	number     int
	args       []*filter.Value
}

// Call is a statement with the values of an event.
type Call struct {
	*Statement
	Args []filter.Result
}

// changesRows finds what a statement begins with, behind comments and brackets.
var (
	beforeStatement = regexp.MustCompile(`^(?:\s+|--[^\n]*(?:\n|$)|(?s:/\*.*?\*/)|\()+`)
	changesRows     = regexp.MustCompile(`(?i)^(insert|update|delete|merge|with|select|replace|values|call)\b`)
)

func (c *compiler) statements(p *Plan, from map[string]resource.Statements) {
	p.statements = map[string][]*Statement{}
	for _, kind := range slices.Sorted(maps.Keys(from)) {
		for _, s := range from[kind] {
			field := "statements." + kind
			if text := beforeStatement.ReplaceAllString(s.SQL, ""); !changesRows.MatchString(text) {
				word, _, _ := strings.Cut(strings.TrimSpace(text), " ")
				c.refuse(field, "starts with %.40q; only insert, update, delete, merge, or a select that calls a function is allowed", word)
			}
			ready := &Statement{number: len(p.all), Field: c.at + "." + field, SQL: s.SQL}
			for _, arg := range s.Args {
				ready.args = append(ready.args, c.value(field, arg))
			}
			p.statements[kind], p.all = append(p.statements[kind], ready), append(p.all, ready)
		}
	}
}

// Statements lists all of them; each knows its place there.
func (p *Plan) Statements() []*Statement { return p.all }

// Number is the statement's place in Statements.
func (s *Statement) Number() int { return s.number }

// Args is how many values the statement is given.
func (s *Statement) Args() int { return len(s.args) }

// Calls gives the statements that events ask for, in their order. A missing value is null. An error is a *subscription.Failure.
func (p *Plan) Calls(events []subscription.Event) (calls []Call, err error) {
	m := mapping{Plan: p}
	for i := range events {
		list := p.statements[string(events[i].View.Type)]
		if len(list) == 0 {
			continue
		}
		m.see(&events[i])
		for _, s := range list {
			call := Call{Statement: s, Args: make([]filter.Result, len(s.args))}
			for a, arg := range s.args {
				if call.Args[a], err = arg.Of(&m.scope); err != nil {
					return nil, Refuse("", err)
				}
			}
			calls = append(calls, call)
		}
	}
	return calls, nil
}

// Own reports whether the plan is the user's own statements.
func (p *Plan) Own() bool { return p.statements != nil }
