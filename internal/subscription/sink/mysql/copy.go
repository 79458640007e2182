package mysql

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// mappedTypes holds the types that a mirror gives to the columns of a definition.
type mappedTypes struct {
	def   *tabledef.Table
	types []string // nil if the definition has an unknown kind of type
}

// copyType returns the type that a mirror gives to a captured column, adjusted so that a key needs no prefix index.
func (d *Dialect) copyType(key bool, origin sqlsink.Origin, mariaDB bool) string {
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
	if !key {
		if origin.Type().Kind == tabledef.JSON {
			return "json" // in a text column, a document that is a string would lose its quotes
		}
		return of
	}
	t, limit := mysqltable.ParseType(of), MaxKeyBytes/len(d.plan.Keys)
	switch size := server.MaxBytes(t); {
	case size > 0 && size <= limit:
		return of
	case t.Kind() == tabledef.Bytes:
		return fmt.Sprintf("varbinary(%d)", limit)
	}
	return d.textKey(mariaDB)
}
