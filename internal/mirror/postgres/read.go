package postgres

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/postgres"
)

// selectRows returns the statement for q. Its first column is the index of the row's key.
func selectRows(q *mirror.Query) (sink.Query, error) {
	columns := sqltable.Join(mirror.ColumnsOf(q.Columns), "t.{}", ", ")
	if q.Keys != nil {
		sent, err := encode(q.Keys)
		match := sent.SameKey()
		if q.Keys.Exact {
			match = fmt.Sprintf(`row(%s)::text collate "C" = row(%s)::text collate "C"`,
				sent.List("t.{name}"), sent.List("{stored}"))
		}
		sql := fmt.Sprintf("select n.i - 1, %s from %s join %s t on %s", columns, sent.From(), pgtable.Only(q.Table), match)
		if q.Lock {
			sql += " for no key update of t"
		}
		return sink.Query{SQL: sql, Params: sent.Params()}, err
	}
	sql := fmt.Sprintf("select 0, %s from %s t", columns, pgtable.Only(q.Table))
	if q.NullIn != nil {
		sql += " where t." + pgtable.Quote(q.NullIn.Name) + " is not distinct from null" // IS NULL also matches a row of NULLs
		var order []string
		for _, name := range q.Table.Key {
			order = append(order, "t."+pgtable.Quote(name)+" desc")
		}
		if order != nil {
			sql += " order by " + strings.Join(order, ", ")
		}
		sql += " limit 1"
	}
	return sink.Query{SQL: sql}, nil
}

// Read streams the result of one statement.
func (*dialect) Read(ctx context.Context, s *sink.Session, q *mirror.Query, yield func(int, tabledef.Row) error) error {
	statement, err := selectRows(q)
	if err != nil {
		return err
	}
	conn, err := s.Direct(ctx)
	if err != nil {
		return err
	}
	decoders := make([]*pgtable.Decoder, len(q.Columns))
	for i, f := range q.Columns {
		decoders[i] = pgtable.TypeOf(f.Column).Decoder(q.Engine, f.Source)
	}
	values, oids, formats := statement.Encode()
	result := conn.ExecParams(ctx, statement.SQL, values, oids, formats, nil)
	row := make(tabledef.Row, len(q.Columns))
	for err == nil && result.NextRow() {
		for i, v := range result.Values()[1:] {
			if row[i] = nil; v != nil {
				row[i] = decoders[i].Decode(v)
			}
		}
		index, _ := strconv.Atoi(string(result.Values()[0]))
		err = yield(index, row)
	}
	_, closeErr := result.Close()
	if q.Keys != nil && invalidValue(closeErr) {
		closeErr = diagnose(ctx, s, q.Keys, closeErr)
		s.Queue(sink.Query{SQL: "begin read only"}, textFormats) // a reader continues without the invalid key
	}
	return cmp.Or(err, closeErr)
}
