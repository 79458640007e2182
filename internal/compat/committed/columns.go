package committed

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/resource"
)

// listColumns returns the columns that mapAllColumns stands for now, by the ID of each type that uses it. A column
// that is added later may be sensitive, so it is not captured until the document is posted again.
func (s *session) listColumns(ctx context.Context, in *document.Ingestable) (map[string][]string, error) {
	all := map[string][]string{}
	if !slices.ContainsFunc(in.Topics, func(t document.IngestTopic) bool { return t.Rows.AllColumns }) {
		return all, nil
	}
	conn, err := s.connect(ctx, &in.Database, in.Connection.Field)
	if err != nil {
		return nil, err
	}
	defer conn.close()
	for _, t := range in.Topics {
		for _, table := range t.Rows.Tables {
			if !t.Rows.AllColumns {
				break
			}
			columns, err := conn.storedColumns(ctx, table)
			if err != nil {
				return nil, document.FieldError(t.Prefix+"tables", "contains %.80q, whose columns cannot be listed: %s", table, err)
			}
			if len(columns) == 0 {
				return nil, document.FieldError(t.Prefix+"tables", "contains %.80q, which does not exist or cannot be read", table)
			}
			all[t.Rows.Topic] = append(all[t.Rows.Topic], columns...)
		}
	}
	return all, nil
}

// storedColumns returns the columns of a table that are not generated. It resolves the name as a source does.
func (c *connection) storedColumns(ctx context.Context, table string) ([]string, error) {
	schema, name := resource.SplitDatabase(table)
	if c.dialect == document.MySQL {
		return c.query(ctx, `select column_name from information_schema.columns
			where table_schema = coalesce(nullif(?, ''), database()) and table_name = ? and coalesce(generation_expression, '') = ''`, schema, name)
	}
	return c.query(ctx, `select attname from pg_attribute join pg_class c on c.oid = attrelid join pg_namespace n on n.oid = relnamespace
		where nspname = coalesce(nullif($1, ''), 'public') and relname = $2 and attnum > 0 and not attisdropped and attgenerated = ''`, schema, name)
}

// withColumns replaces a mapping's AllColumns with the columns that were listed when it was posted. A document that an
// earlier release has stored has no such list.
func withColumns(rows resource.CommittedRows, columns []string) resource.CommittedRows {
	if len(columns) == 0 {
		return rows
	}
	handled := slices.AppendSeq(slices.Clone(rows.Omit), maps.Values(rows.Fields))
	rows.AllColumns, rows.Fields = false, maps.Clone(rows.Fields)
	for _, column := range columns {
		refersTo := func(name string) bool {
			return name == column || strings.EqualFold(name, column) && !slices.Contains(columns, name)
		}
		if _, taken := rows.Fields[column]; !taken && !slices.ContainsFunc(handled, refersTo) {
			rows.Fields[column] = column
		}
	}
	return rows
}

// warnOfUnlistedColumns logs each mapAllColumns that an earlier release has stored.
func (s *Server) warnOfUnlistedColumns(ctx context.Context) {
	own, _ := s.newSession(authz.Server()) // cannot fail after Open
	_ = poll(ctx, func() (bool, error) {
		c, err := own.loadCatalog(ctx)
		if err != nil {
			return false, nil
		}
		for _, e := range c.list(document.KindIngestable) {
			v := e.current()
			if slices.ContainsFunc(v.Ingestable.Topics, func(t document.IngestTopic) bool { return t.Rows.AllColumns && len(v.Columns[t.Rows.Topic]) == 0 }) {
				s.Logger.Warn("an ingestable with mapAllColumns also captures columns that are added later; post it again to keep only the present ones", "ingestable", e.id)
			}
		}
		return true, nil
	})
}
