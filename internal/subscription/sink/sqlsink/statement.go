package sqlsink

import (
	"bytes"
	"errors"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Statement is a custom SQL statement.
type Statement struct {
	// Field is the statement's path in the subscription's definition.
	Field, SQL string
	Number     int           // the index in Plan.Statements
	when       *filter.Value // nil if the statement always runs
	args       []converted
}

// Call is a statement with its arguments for one event.
type Call struct {
	*Statement
	Args []filter.Result
}

func (c *compiler) statements(p *Plan, from map[string]resource.Statements) {
	p.statements = map[string][]*Statement{}
	for _, kind := range slices.Sorted(maps.Keys(from)) {
		for _, s := range from[kind] {
			field := "statements." + kind
			ready := &Statement{Number: len(p.Statements), Field: c.at + "." + field, SQL: s.SQL}
			ready.when = c.condition(field, s.When)
			for i, arg := range s.Args {
				var how resource.CommittedValue
				if i < len(s.Committed) {
					how = s.Committed[i]
				}
				ready.args = append(ready.args, c.converted(field, c.value(field, arg), how))
			}
			p.statements[kind], p.Statements = append(p.statements[kind], ready), append(p.Statements, ready)
		}
	}
}

// Args returns the statement's number of arguments.
func (s *Statement) Args() int { return len(s.args) }

// statementsFor returns the statements for an event type. Those under "*" apply to all types that have none of their
// own, except Gesta's: a catch-all upsert would otherwise recreate the row of a deleted stream.
func (p *Plan) statementsFor(typ []byte) []*Statement {
	if list, own := p.statements[string(typ)]; own || bytes.HasPrefix(typ, []byte("gesta.")) {
		return list
	}
	return p.statements["*"]
}

// Calls returns the statements to run for the events, in order. A missing value is null. An error is a
// *subscription.Failure.
func (p *Plan) Calls(events []subscription.Event) (calls []Call, err error) {
	m := mapping{Plan: p}
	for i := range events {
		list := p.statementsFor(events[i].View.Type)
		if len(list) == 0 {
			continue
		}
		m.setEvent(&events[i])
		for _, s := range list {
			if s.when != nil {
				if runs, err := s.when.IsTrue(&m.scope); err != nil {
					return nil, MappingFailure("", err)
				} else if !runs {
					continue
				}
			}
			call := Call{Statement: s, Args: make([]filter.Result, len(s.args))}
			for a, arg := range s.args {
				if call.Args[a], err = arg.eval(&m); err != nil {
					return nil, MappingFailure("", err)
				}
			}
			calls = append(calls, call)
		}
	}
	return calls, nil
}

// Custom reports whether the plan consists of custom statements.
func (p *Plan) Custom() bool { return p.statements != nil }

// Failed prefixes the message of a classified error with the statement's field.
func (s *Statement) Failed(err error) error {
	if f := (*subscription.Failure)(nil); errors.As(err, &f) {
		f.Message = s.Field + ": " + f.Message
	}
	return err
}
