package committed

import (
	"context"
	"errors"
	"net/http"
	"slices"

	driver "github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/compat/committed/projection"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

func isProjection(d *document.Document) bool {
	return d != nil && d.Table != nil && d.Table.Projection != nil
}

// projectionMapping returns the configuration of the SQL sink for a projection.
func projectionMapping(c *catalog, dialect document.Dialect, t *document.Table) resource.Table {
	topics := map[string]projection.Topic{}
	for _, id := range t.Topics {
		discriminator, _ := document.ParsePath(c.get(document.KindType, id).current().Type.Discriminator) // see checkProjection
		topics[id] = projection.Topic{Name: nameOf(id), Discriminator: discriminator}
	}
	return projection.Mapping(dialect, t, topics)
}

// lacksDiscriminator reports whether a source needs the discriminator of a type that has none.
func lacksDiscriminator(s *document.Source, typ entry) bool {
	_, valid := document.ParsePath(typ.current().Type.Discriminator)
	return s.Topic == typ.id && s.UsesDiscriminator() && !valid
}

// checkDiscriminatorUsers returns an error if the current version of a type lacks a discriminator that is in use.
func checkDiscriminatorUsers(c *catalog, typ entry) error {
	lacks := func(s *document.Source) bool { return lacksDiscriminator(s, typ) }
	for _, user := range dependents(c, typ) {
		if d := user.current().Document; isProjection(d) && slices.ContainsFunc(d.Table.Projection.Sources, lacks) {
			return document.FieldError("type.discriminator", "is required, because syncable %.80s uses it in a condition", user.id)
		}
	}
	return nil
}

// checkProjection returns an error if the current version of a projection does not fit the other documents.
func checkProjection(c *catalog, e entry, env document.Lookup) error {
	table := e.current().Table
	for _, s := range table.Projection.Sources {
		switch typ := c.get(document.KindType, s.Topic); {
		case !typ.exists():
			return document.FieldError(s.Prefix+"topic", "is %.80q, but there is no type with that ID; post the type first", s.Topic)
		case lacksDiscriminator(s, typ):
			return document.FieldError(s.Prefix+"topic", "is %.80q, which has no discriminator, so when cannot be a string; "+
				"set type.discriminator, or write when = [{path = PATH, equals = VALUE}]", s.Topic)
		}
	}
	return checkUnshared(c, e, table.Names()[1:], env, "the projection needs that name for a helper table, so choose another table, column or lookup name")
}

// checkHelperNames returns an error if an application's table has the name of a helper table, which would replace it.
func (c *connection) checkHelperNames(ctx context.Context, t *document.Table) error {
	for _, name := range t.Names()[1:] {
		var columns []string
		var err error
		if c.dialect == document.MySQL {
			columns, err = c.storedColumns(ctx, name)
		} else { // unlike a source, a syncable follows the search path
			columns, err = c.query(ctx, "select attname from pg_attribute where attrelid = to_regclass($1) and attname <> $2", c.dialect.QuoteTable(name), "")
		}
		if err != nil {
			return document.FieldError("sql.table", "needs the helper table %s, whose columns cannot be listed: %s", name, err)
		}
		if len(columns) > 0 && !slices.ContainsFunc(columns, projection.IsHelperKey) {
			return document.FieldError("sql.table", "needs the name %s for a helper table, but another table has it; "+
				"rename that table, or choose another table, column or lookup name", name)
		}
	}
	return nil
}

// ensureHelpers creates the missing helper tables and indexes of a projection whose table exists. It replaces a helper
// table that has another form, as those of Committed do.
func (c *connection) ensureHelpers(ctx context.Context, t *document.Table) error {
	const undefinedColumn, badField, duplicateIndex = "42703", 1054, 1061
	for _, h := range projection.HelperTables(c.dialect, t) {
		err := c.exec(ctx, h.Probe)
		if hasCode(err, undefinedColumn, badField) || isUnknownTable(err) {
			if err = c.drop(ctx, h.Name); err == nil {
				err = c.exec(ctx, h.Create)
			}
		}
		if err != nil {
			return document.FieldError("sql.table", "needs the helper table %s, which cannot be created: %s", h.Name, err)
		}
	}
	for _, statement := range projection.Indexes(c.dialect, t) {
		if err := c.exec(ctx, statement); err != nil && !hasCode(err, "", duplicateIndex) {
			return document.FieldError("sql.table", "needs an index for a lookup, which cannot be created: %s", err)
		}
	}
	return nil
}

// hasCode reports whether err is an error of PostgreSQL or MySQL with the given code.
func hasCode(err error, postgres string, mysql uint16) bool {
	if e, is := errors.AsType[*pgconn.PgError](err); is {
		return e.Code == postgres
	}
	e, is := errors.AsType[*driver.MySQLError](err)
	return is && e.Number == mysql
}

// checkCommitNotSuperseded is checkNotSuperseded for a projection, whose dead letters are whole commits.
func (r *request) checkCommitNotSuperseded(t *document.Table, letter deadLetter, all []deadLetter) error {
	var later uint64
	for _, id := range t.Topics {
		// The entities of a commit have the same recorded time.
		spec, keys := entitiesAfter(nameOf(id), position.Position{}), map[string]bool{}
		spec.From = event.Point{Kind: event.AtTime, Time: letter.recorded}
		err := r.scan(r.ctx, spec, func(e *eventwire.Recorded, _ position.Position) bool {
			parked := func(l deadLetter) bool { return e.Offset <= l.Index && e.RecordedTime.Equal(l.recorded) }
			if e.Offset <= letter.Index {
				keys[entityKey(e)] = true
			} else if keys[entityKey(e)] && !slices.ContainsFunc(all, parked) {
				later = e.Offset
			}
			return later == 0 && len(keys) > 0
		})
		if err != nil {
			return err
		}
		if later != 0 {
			return superseded(later)
		}
	}
	return nil
}

func superseded(later uint64) error {
	return newProblem(http.StatusConflict, "superseded", "a replay would undo the later change of the same key at index %d; "+
		"rebuild the syncable, or discard the dead letter with `gesta subscriptions skip`", later)
}
