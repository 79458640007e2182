package mysql

import (
	"context"
	"errors"
	"fmt"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/mirror/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// conversion holds the statement that changes a column's type, and the one to run if its values do not fit.
type conversion struct{ exact, asText string }

// retypes returns the conversions that make the copies of captured columns follow a change of type.
func (d *Dialect) retypes(t *table, b *sqlsink.Batch, mariaDB bool) (all []conversion) {
	if b == nil || d.plan.NoCreate {
		return nil
	}
	for _, c := range t.columns {
		typeOf := func(origin sqlsink.Origin) string { return d.copyType(c.name, origin, mariaDB) }
		origin, changed := b.Retyped(c.name, c.comment, typeOf)
		if !changed {
			continue
		}
		modify := func(to string) string {
			if c.notNull {
				to += " not null"
			}
			return fmt.Sprintf("alter table %s modify column %s %s comment %s", d.target(), Quote(c.name), to, Text(origin.Mark(typeOf(origin))))
		}
		fallback := "longtext"
		if d.isKey(c.name) {
			fallback = d.textKey(mariaDB)
		}
		all = append(all, conversion{modify(typeOf(origin)), modify(fallback)})
	}
	return all
}

// retype runs conversions.
func (d *Dialect) retype(ctx context.Context, s *Session, all []conversion) error {
	for _, c := range all {
		err := s.Run(ctx, c.exact)
		if dbErr := (*driver.MySQLError)(nil); errors.As(err, &dbErr) && faultOf[dbErr.Number] == subscription.FaultEvent {
			err = s.Run(ctx, c.asText)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// stores describes a column for ResolveCopies.
func (t *table) stores(name string) sqlsink.Stores {
	c := t.find(name)
	if c == nil {
		return sqlsink.Stores{}
	}
	return sqlsink.Stores{Document: c.class == document, Number: c.class == integer || c.class == decimal}
}

// mappedTypes holds the types that a mirror gives to the columns of a definition.
type mappedTypes struct {
	def   *tabledef.Table
	types []string // nil if the definition has an unknown kind of type
}

// copyType returns the type that a mirror gives to a captured column, adjusted so that a key needs no prefix index.
func (d *Dialect) copyType(column string, origin sqlsink.Origin, mariaDB bool) string {
	server := &ServerCatalog{ServerInfo: &ServerInfo{MariaDB: mariaDB}}
	mapped := d.mapped.Load()
	if mapped == nil || mapped.def != origin.Table {
		mapped = &mappedTypes{def: origin.Table}
		mapped.types, _ = server.ColumnTypes(origin.Table)
		d.mapped.Store(mapped)
	}
	of := "longtext"
	if mapped.types != nil {
		of = mapped.types[origin.Index]
	}
	if !d.isKey(column) {
		if origin.Type().Kind == tabledef.JSON {
			return "json" // in a text column, a document that is a string would lose its quotes
		}
		return of
	}
	t, limit := ParseType(of), MaxKeyBytes/len(d.plan.Keys)
	switch size := server.MaxBytes(t); {
	case size > 0 && size <= limit:
		return of
	case t.Kind() == tabledef.Bytes:
		return fmt.Sprintf("varbinary(%d)", limit)
	}
	return d.textKey(mariaDB)
}
