package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/subscription"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/postgres"
)

// ColumnTypes implements mirror.Schema.
func (d *dialect) ColumnTypes(ctx context.Context, s *sink.Session, def *tabledef.Table) ([]string, error) {
	types, known := make([]string, len(def.Columns)), map[string]string{}
	for i := range def.Columns {
		c := &def.Columns[i]
		if def.Engine != tabledef.Postgres {
			types[i] = sink.PortableType(&c.Type)
			continue
		}
		if !sink.TypeSyntax().MatchString(c.Type.Native) {
			return nil, &subscription.Failure{Fault: subscription.FaultSink, Table: def.QualifiedName(), Column: c.Name,
				Message: fmt.Sprintf("%.100q is not a type name; leave the table out of the subscription's topics", c.Type.Native)}
		}
		if known[c.Type.Native] == "" {
			name, err := d.nativeType(ctx, s, &c.Type)
			if err != nil {
				return nil, err
			}
			known[c.Type.Native] = name
		}
		types[i] = known[c.Type.Native]
	}
	return types, nil
}

// nativeType returns the source's type if the target has it or it is an enum, and otherwise text or text[].
func (d *dialect) nativeType(ctx context.Context, s *sink.Session, t *tabledef.Type) (string, error) {
	element, suffix := t, ""
	if t.Kind == tabledef.Array {
		element, suffix = t.Element, "[]"
	}
	if parts, _ := sqllex.Postgres.Name(sqllex.Postgres.Scan(t.Native)); parts != nil && element.Kind == tabledef.Enum {
		name := mirror.Name{Schema: *d.schema.Load(), Table: parts[len(parts)-1]}
		if len(parts) > 1 && parts[0] != "public" {
			name.Schema = parts[0]
		}
		if usable, err := ensureEnum(ctx, s, name, element.Labels); usable || err != nil {
			return pgtable.QuoteName(name) + suffix, err
		}
		return "text" + suffix, nil
	}
	// A table's row type is left out, because the target's table can have other columns.
	result, err := s.Flush(ctx, sink.Query{Params: []pgtable.Param{pgtable.Text(t.Native)}, SQL: `
		select from pg_type t left join pg_type e on e.oid = t.typelem where t.oid = to_regtype($1)
			and not exists (select from pg_class where oid in (t.typrelid, e.typrelid) and relkind <> 'c')`})
	if err != nil || len(result.Rows) == 0 || sink.ObjectReference.MatchString(t.Native) {
		return "text" + suffix, err
	}
	return t.Native, nil
}

// ensureEnum queues the statements that create an enum type or add its missing labels in the source's order. usable is
// false if another kind of type has the name.
func ensureEnum(ctx context.Context, s *sink.Session, name mirror.Name, labels []string) (usable bool, err error) {
	enum := pgtable.QuoteName(name)
	result, err := s.Flush(ctx, sink.Query{Params: []pgtable.Param{pgtable.Text(enum)}, SQL: `
		select typtype = 'e', to_json(array(select enumlabel from pg_enum where enumtypid = t.oid order by enumsortorder))
		from pg_type t where oid = to_regtype($1)`})
	if err != nil {
		return false, err
	}
	if len(result.Rows) == 0 {
		quoted := make([]string, len(labels))
		for i, label := range labels {
			quoted[i] = pgtable.Literal(label)
		}
		err := ensureSchema(ctx, s, name.Schema)
		s.Queue(sink.Query{SQL: "create type " + enum + " as enum (" + strings.Join(quoted, ", ") + ")"})
		return true, err
	}
	var have []string
	if err := json.Unmarshal(result.Rows[0][1], &have); err != nil || string(result.Rows[0][0]) != "t" {
		return false, err
	}
	for i, label := range labels {
		switch {
		case slices.Contains(have, label):
		case i > 0:
			s.Queue(addLabel(enum, label, " after "+pgtable.Literal(labels[i-1])))
		case len(have) > 0:
			s.Queue(addLabel(enum, label, " before "+pgtable.Literal(have[0])))
		default:
			s.Queue(addLabel(enum, label, ""))
		}
	}
	return true, nil
}
