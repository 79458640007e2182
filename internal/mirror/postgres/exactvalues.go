package postgres

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/postgres"
)

// verbatimTypes store any text that the encoder accepts without changing its meaning.
var verbatimTypes = []string{"text", "character varying", "bpchar", "bytea", "json", "jsonb"}

// changeCondition returns a SQL condition that is true if the field's column would change a value, as a template for
// Expand. It returns "" if the column stores each value either exactly or not at all, as every column that the mirror
// creates does.
func changeCondition(f mirror.Field, engine tabledef.Engine) string {
	t, source, array := pgtable.TypeOf(f.Column), f.Source, ""
	switch {
	case source == nil, f.Labels != nil, slices.Contains(verbatimTypes, t.Base):
		return ""
	case engine == tabledef.Postgres && (source.Native == f.Type || strings.HasSuffix(source.Native, "."+f.Type)):
		return ""
	case source.Kind == tabledef.Array && (t.Arrays == 0 || t.Delimiter != ","):
		return ""
	case source.Kind == tabledef.Array:
		source, array = source.Element, "[]"
	}
	differsAs := func(via, typ string) string {
		return fmt.Sprintf("{stored}::%s%s::%s%[2]s <> {text}::%[3]s%[2]s", via, array, typ)
	}
	if t.Base == "name" || t.Base == `"char"` { // these truncate their input
		return differsAs("text", "text")
	}
	if source.IsMoney() && (t.Base == "money" || t.Base == "numeric") {
		return "" // the encoder checks the scale
	}
	switch source.Kind {
	case tabledef.Int, tabledef.Year, tabledef.Decimal, tabledef.Float:
		if roundsNumbers(t, source) {
			return differsAs("text", "numeric")
		}
	case tabledef.Date, tabledef.Timestamp, tabledef.TimestampTZ:
		if strings.HasPrefix(t.Base, "time ") { // discards the date
			return "true"
		}
	case tabledef.Time, tabledef.Duration:
		if t.Base == "interval" && t.Modifier >= 0 || t.Base == "time with time zone" {
			return "{stored} <> {text}::" + t.Base + array
		}
	case tabledef.Text, tabledef.Enum, tabledef.Set, tabledef.Other, tabledef.JSON, tabledef.JSONText:
		// For some types, such as boolean and inet, the output differs from a cast to text.
		if array == "" && source.Padded {
			return "rtrim({text}) not in ({stored}::text, format('%s', {stored}))"
		} else if array == "" {
			return "{text} not in ({stored}::text, format('%s', {stored}))"
		}
		return differsAs("text", "text") + " and format('%s', {stored})::text[] <> {text}::text[]"
	}
	return ""
}

// roundsNumbers reports whether a column can round a number that the encoder accepts.
func roundsNumbers(t *pgtable.Type, source *tabledef.Type) bool {
	float := source.Kind == tabledef.Float
	switch t.Base {
	case "real":
		return !float || source.Bits > 32
	case "double precision":
		return !float
	case "numeric": // the encoder checks neither exponents nor a negative scale
		scale, limited := t.Scale()
		return limited && (float || scale < 0)
	}
	return false
}

// checkExact returns a *mirror.ValueError if a column of another type than the source's would change one of the values.
// The server converts such values without an error.
func checkExact(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	for i, f := range r.Columns {
		condition := changeCondition(f, r.Engine)
		if condition == "" {
			continue
		}
		column := columnOf(r, i)
		sent, err := encode(column)
		if err != nil {
			return nil // the write reports it for the right column
		}
		changed, err := s.Flush(ctx, sink.Query{Params: sent.Params(), SQL: fmt.Sprintf(
			"select i - 1 from %s where case when %s is not null then %s end order by i limit 1",
			sent.From(), sent.List("{text}"), sent.List(condition))})
		if err != nil {
			return diagnose(ctx, s, r, err)
		}
		if len(changed.Rows) > 0 {
			row, _ := strconv.Atoi(string(changed.Rows[0][0]))
			return &mirror.ValueError{Row: row, Column: i, Reason: fmt.Sprintf("type %.80s would change the value; "+
				"change the column in the target to the source's type, or to text", f.Type)}
		}
	}
	return nil
}

// columnOf returns the i-th column of r.
func columnOf(r *mirror.Rows, i int) *mirror.Rows {
	column := &mirror.Rows{Table: r.Table, Engine: r.Engine, Columns: r.Columns[i : i+1]}
	for _, row := range r.Values {
		column.Values = append(column.Values, row[i:i+1])
	}
	return column
}
