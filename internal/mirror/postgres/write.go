package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/postgres"
)

// minCopyRows is the number of rows from which COPY outweighs its additional round trips.
const minCopyRows = 64

// encodeRows calls add for each value of r in the text format, row by row.
func encodeRows(r *mirror.Rows, add func(column int, text string, null bool)) error {
	for n, row := range r.Values {
		for i, v := range row {
			f := r.Columns[i]
			if v == nil || f.Source == nil {
				add(i, string(v), v == nil)
				continue
			}
			text, null, err := pgtable.TypeOf(f.Column).Encode(sqltable.Captured(r.Engine, f.Source, v))
			if err != nil {
				if errors.Is(err, pgtable.ErrNUL) && r.Table != nil {
					err = fmt.Errorf("%w; in the target, run: ALTER TABLE %s ALTER %s TYPE bytea "+
						"USING convert_to(%[3]s::text, 'UTF8')", err, r.Table.Quoted, f.Quoted)
				}
				return &mirror.ValueError{Row: n, Column: i, Reason: err.Error()}
			}
			add(i, text, null)
		}
	}
	return nil
}

// encode returns r as the parameters of a statement.
func encode(r *mirror.Rows) (*pgtable.Rows, error) {
	sent := pgtable.NewRows(r.Table, mirror.ColumnsOf(r.Columns), r.Keys)
	sent.Only = true
	sent.Domains = true
	return sent, encodeRows(r, sent.Add)
}

// execRows runs a statement that has r as its parameters.
func execRows(ctx context.Context, s *sink.Session, r *mirror.Rows, statement func(sent *pgtable.Rows) string) error {
	sent, err := encode(r)
	if err != nil {
		return err
	}
	_, err = s.Flush(ctx, sink.Query{SQL: statement(sent), Params: sent.Params()})
	return diagnose(ctx, s, r, err)
}

// invalidValue reports whether the server may have rejected a value's text. Some types report that as a syntax error.
func invalidValue(err error) bool {
	code := sqlState(err)
	return strings.HasPrefix(code, "22") || code == "42601"
}

// diagnose finds the value that caused a failed write, because the server names neither its row nor, in general, its
// column. It rolls the transaction back.
func diagnose(ctx context.Context, s *sink.Session, r *mirror.Rows, err error) error {
	if !invalidValue(err) {
		return addHint(addHint(err, "23505", staleRowHint), "23P01", staleRowHint)
	}
	s.Rollback()
	for i := range r.Columns {
		column := columnOf(r, i)
		var cause *pgconn.PgError
		all := column.Values
		fails := func(last int) bool {
			column.Values = all[:last+1]
			sent, _ := encode(column) // the values were encoded before
			_, err := s.Run(ctx, textFormats, sink.Query{Params: sent.Params(),
				SQL: "select count(" + sent.List("{stored}") + ") from " + sent.From()})
			return invalidValue(err) && errors.As(err, &cause)
		}
		if fails(len(all) - 1) {
			row := sort.Search(len(all)-1, fails)
			return &mirror.ValueError{Row: row, Column: i, Reason: sink.ErrorText(cause) +
				"; change the column in the target to a type that can store the value, such as text"}
		}
	}
	return err
}

const staleRowHint = "if the source satisfies this constraint, the other row is stale; " +
	"drop the constraint in the target until the mirror has caught up"

// Clear uses DELETE, because TRUNCATE fails on a table that a foreign key refers to, and makes the table appear empty
// to concurrent transactions.
func (*dialect) Clear(_ context.Context, s *sink.Session, t *mirror.Table) error {
	s.Queue(sink.Query{SQL: "delete from " + pgtable.Only(t)})
	return nil
}

// Insert implements mirror.Data.
func (*dialect) Insert(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	if err := checkExact(ctx, s, r); err != nil {
		return err
	}
	if len(r.Values) < minCopyRows {
		return execRows(ctx, s, r, (*pgtable.Rows).Insert)
	}
	return diagnose(ctx, s, r, copyRows(ctx, s, r))
}

// copyEscapes holds the letter that follows the backslash for each byte that COPY needs escaped.
var copyEscapes = [256]byte{'\\': '\\', '\t': 't', '\n': 'n', '\r': 'r'}

func copyRows(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	size := 0
	for _, row := range r.Values {
		for _, v := range row {
			size += len(v) + len(`\N,`)
		}
	}
	data := make([]byte, 0, size)
	err := encodeRows(r, func(column int, v string, null bool) {
		if null {
			data = append(data, `\N`...)
		}
		start := 0
		for i, b := range []byte(v) {
			if copyEscapes[b] != 0 {
				data, start = append(append(data, v[start:i]...), '\\', copyEscapes[b]), i+1
			}
		}
		if data = append(append(data, v[start:]...), '\t'); column == len(r.Columns)-1 {
			data[len(data)-1] = '\n'
		}
	})
	if err != nil {
		return err
	}
	conn, err := s.Direct(ctx)
	if err == nil {
		_, err = conn.CopyFrom(ctx, bytes.NewReader(data),
			fmt.Sprintf("copy %s (%s) from stdin", r.Table.Quoted, sqltable.List(mirror.ColumnsOf(r.Columns))))
	}
	return err
}

// Upsert uses COPY if the rows turn out to be new, as in an initial load.
func (*dialect) Upsert(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	if err := checkExact(ctx, s, r); err != nil {
		return err
	}
	if r.New && len(r.Values) >= minCopyRows {
		if done, err := copyIfNew(ctx, s, r); done || err != nil {
			return diagnose(ctx, s, r, err)
		}
	}
	// The key is set as well, because equal keys can be spelled differently.
	set := sqltable.Updatable(mirror.ColumnsOf(r.Columns))
	return execRows(ctx, s, r, func(sent *pgtable.Rows) string {
		return sent.Upsert(set, nil, false)
	})
}

// copyIfNew copies the rows unless one of them exists. Probing the first and the last avoids most failed attempts,
// which the server would log.
func copyIfNew(ctx context.Context, s *sink.Session, r *mirror.Rows) (done bool, err error) {
	ends := &mirror.Rows{Engine: r.Engine, Columns: r.Columns[:r.Keys], Keys: r.Keys,
		Values: []tabledef.Row{r.Values[0][:r.Keys], r.Values[len(r.Values)-1][:r.Keys]}}
	sent, err := encode(ends)
	if err != nil {
		return false, nil // the upsert reports it for the right row
	}
	s.Queue(sink.Query{SQL: "savepoint copy"})
	found, err := s.Flush(ctx, sink.Query{Params: sent.Params(), SQL: fmt.Sprintf(
		"select from %s, lateral (select from %s t where %s limit 1) t", sent.From(), pgtable.Only(r.Table), sent.SameKey())})
	if err != nil {
		return false, err
	}
	if len(found.Rows) == 0 {
		if err = copyRows(ctx, s, r); sqlState(err) == "23505" {
			s.Queue(sink.Query{SQL: "rollback to savepoint copy"})
		} else if done = true; err != nil {
			return false, err
		}
	}
	s.Queue(sink.Query{SQL: "release savepoint copy"})
	return done, nil
}

// Update implements mirror.Data.
func (*dialect) Update(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	if err := checkExact(ctx, s, r); err != nil {
		return err
	}
	return execRows(ctx, s, r, func(sent *pgtable.Rows) string {
		return sent.Update(mirror.ColumnsOf(r.Columns[r.Keys:]), nil)
	})
}

// Delete implements mirror.Data.
func (d *dialect) Delete(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	statement := func(sent *pgtable.Rows) string { return sent.Delete(r.Exact) }
	unchecked := func(f mirror.Field) bool { return f.Source.Kind == tabledef.Other || f.Source.Kind == tabledef.Array }
	if !r.Exact || !slices.ContainsFunc(r.Columns, unchecked) {
		return execRows(ctx, s, r, statement)
	}
	// After a change of type, only the server knows whether a former key is a valid value. If it is not, no row has it.
	sent, err := encode(r)
	if err != nil {
		return err
	}
	s.Queue(sink.Query{SQL: "savepoint keys"})
	_, err = s.Flush(ctx, sink.Query{SQL: statement(sent), Params: sent.Params()})
	if err != nil && !invalidValue(err) {
		return err
	} else if err != nil {
		s.Queue(sink.Query{SQL: "rollback to savepoint keys"})
	}
	if s.Queue(sink.Query{SQL: "release savepoint keys"}); err == nil || len(r.Values) == 1 {
		return nil
	}
	for half := range slices.Chunk(r.Values, (len(r.Values)+1)/2) {
		part := *r
		part.Values = half
		if err := d.Delete(ctx, s, &part); err != nil {
			return err
		}
	}
	return nil
}

// DeleteOne compares rows as text, because some types have no equality operator. It scans the table once.
func (*dialect) DeleteOne(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	return execRows(ctx, s, r, func(sent *pgtable.Rows) string {
		return fmt.Sprintf(`
			with wanted as materialized (select row(%s)::text collate "C" as content, count(*) as copies from %s group by 1),
			found as materialized (
				select t.tableoid as relation, t.ctid as place, copies, row_number() over (partition by w.content) as copy
				from %s t join wanted w on row(%s)::text collate "C" = w.content)
			delete from %[3]s t using found f
			where t.ctid = any(array(select place from found where copy <= copies))
				and t.tableoid = f.relation and t.ctid = f.place and f.copy <= f.copies`,
			sent.List("{stored}"), sent.From(), pgtable.Only(r.Table), sent.List("t.{name}"))
	})
}
