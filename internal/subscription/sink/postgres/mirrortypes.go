package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/lazy"
	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/mirror/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
)

// ColumnTypes implements mirror.Schema.
func (d *mirrorDialect) ColumnTypes(ctx context.Context, s *session, def *tabledef.Table) ([]string, error) {
	types, known := make([]string, len(def.Columns)), map[string]string{}
	for i := range def.Columns {
		c := &def.Columns[i]
		if def.Engine != tabledef.Postgres {
			types[i] = portableType(&c.Type)
			continue
		}
		if !typeSyntax().MatchString(c.Type.Native) {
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

var typeName = lazy.Regexp(`^(?:(` + identifier + `)\.)?(` + identifier + `)(?:\[\])*$`)

func unquote(name string) string {
	if !strings.HasPrefix(name, `"`) {
		return name
	}
	return strings.ReplaceAll(name[1:len(name)-1], `""`, `"`)
}

// nativeType returns the source's type if the target has it or it is an enum, and otherwise text or text[].
func (d *mirrorDialect) nativeType(ctx context.Context, s *session, t *tabledef.Type) (string, error) {
	element, suffix := t, ""
	if t.Kind == tabledef.Array {
		element, suffix = t.Element, "[]"
	}
	if parts := typeName().FindStringSubmatch(t.Native); parts != nil && element.Kind == tabledef.Enum {
		name := mirror.Name{Schema: unquote(parts[1]), Table: unquote(parts[2])}
		if name.Schema == "" || name.Schema == "public" {
			name.Schema = *d.schema.Load()
		}
		if usable, err := ensureEnum(ctx, s, name, element.Labels); usable || err != nil {
			return quoteName(name) + suffix, err
		}
		return "text" + suffix, nil
	}
	// A table's row type is left out, because the target's table can have other columns.
	result, err := s.flush(ctx, query{params: []param{text(t.Native)}, sql: `
		select from pg_type t left join pg_type e on e.oid = t.typelem where t.oid = to_regtype($1)
			and not exists (select from pg_class where oid in (t.typrelid, e.typrelid) and relkind <> 'c')`})
	if err != nil || len(result.Rows) == 0 || objectReference.MatchString(t.Native) {
		return "text" + suffix, err
	}
	return t.Native, nil
}

// ensureEnum queues the statements that create an enum type or add its missing labels in the source's order. usable is
// false if another kind of type has the name.
func ensureEnum(ctx context.Context, s *session, name mirror.Name, labels []string) (usable bool, err error) {
	enum := quoteName(name)
	result, err := s.flush(ctx, query{params: []param{text(enum)}, sql: `
		select typtype = 'e', to_json(array(select enumlabel from pg_enum where enumtypid = t.oid order by enumsortorder))
		from pg_type t where oid = to_regtype($1)`})
	if err != nil {
		return false, err
	}
	if len(result.Rows) == 0 {
		quoted := make([]string, len(labels))
		for i, label := range labels {
			quoted[i] = literal(label)
		}
		err := ensureSchema(ctx, s, name.Schema)
		s.queue(query{sql: "create type " + enum + " as enum (" + strings.Join(quoted, ", ") + ")"})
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
			s.queue(addLabel(enum, label, " after "+literal(labels[i-1])))
		case len(have) > 0:
			s.queue(addLabel(enum, label, " before "+literal(have[0])))
		default:
			s.queue(addLabel(enum, label, ""))
		}
	}
	return true, nil
}
