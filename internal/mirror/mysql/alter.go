package mysql

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/mysql"
)

const errRowTooLarge = 1118

// conversionErrors lists the errors of an ALTER TABLE that cannot convert a column's values.
var conversionErrors = []uint16{
	1062, 1138, 1263, 1264, 1265, 1292, 1300, 1366, 1367, 1406, 1411, 1416, 1690, 1916, 1918, 1977, 3140, 3141, 3144,
	3156, 3854, 4025, 4078, 6136, 6138,
}

// attributeErrors lists the errors for an attribute, such as a default, that does not suit a column's new type.
var attributeErrors = []uint16{1063, 1067, 1101, 1221, 1294}

// indexSizeErrors lists the errors for an index that cannot hold a column's new type.
var indexSizeErrors = []uint16{1071, 1170}

// runDDL commits the transaction, executes a statement and begins another transaction.
func runDDL(ctx context.Context, s *sink.Session, statement string) error {
	err := s.Run(ctx, "commit")
	if err == nil {
		// Otherwise, a timestamp column can get ON UPDATE CURRENT_TIMESTAMP. The variable is read-only in old releases
		// of MariaDB, and cannot be set within a transaction in MySQL.
		_ = s.Run(ctx, "set explicit_defaults_for_timestamp = 1")
		err = s.Run(ctx, statement)
	}
	// InnoDB refuses a table whose largest possible row would not fit in a page, although the actual rows may.
	if errorNumber(err) == errRowTooLarge && s.Run(ctx, "set innodb_strict_mode = 0") == nil {
		err = s.Run(ctx, statement)
		err = errors.Join(err, s.Run(ctx, "set innodb_strict_mode = default"))
	}
	if beginErr := s.Run(ctx, "commit; "+s.Pool.BeginSQL); err == nil {
		return beginErr
	}
	return err
}

func nullability(notNull bool) string {
	if notNull {
		return " not null"
	}
	return " null"
}

// keyClause returns the definition of the index for a key. wide is set if that is a mysqltable.PrefixIndex.
func keyClause(c *sink.ServerCatalog, names []string, typeOf func(name string) string) (clause string, wide bool) {
	parts, total := make([]string, len(names)), 0
	for i, name := range names {
		size := c.MaxBytes(mysqltable.ParseType(typeOf(name)))
		parts[i], total, wide = mysqltable.Quote(name), total+size, wide || size == 0
	}
	if !wide && total <= sink.MaxKeyBytes {
		return "primary key (" + strings.Join(parts, ", ") + ")", false
	}
	return "index " + mysqltable.PrefixIndex + " " + prefixes(c, names, typeOf), true
}

// prefixes returns the column list of an index that covers as much of the columns as fits.
func prefixes(c *sink.ServerCatalog, names []string, typeOf func(name string) string) string {
	parts, characters := make([]string, len(names)), sink.MaxKeyBytes/len(names)/4
	for i, name := range names {
		t := mysqltable.ParseType(typeOf(name))
		parts[i] = mysqltable.Quote(name)
		if t.Name == "tinytext" || t.Name == "tinyblob" {
			parts[i] += fmt.Sprintf("(%d)", min(characters, 63))
		} else if t.IsString() && (c.MaxBytes(t) == 0 || t.Size(0) > characters) {
			parts[i] += fmt.Sprintf("(%d)", characters)
		}
	}
	return "(" + strings.Join(parts, ", ") + ")"
}

// typeIn returns a function that returns the types of t's columns, as they are after step.
func typeIn(t *mirror.Table, step mirror.Step) func(string) string {
	return func(name string) string {
		if name == step.Column {
			return step.Type
		}
		return t.ColumnFold(name).Type
	}
}

// CreateTable creates a table with a new mark.
func (d *dialect) CreateTable(ctx context.Context, s *sink.Session, t *mirror.Table) error {
	var items []string
	for _, c := range t.Columns {
		items = append(items, mysqltable.Quote(c.Name)+" "+c.Type+nullability(c.NotNull || slices.Contains(t.Key, c.Name)))
	}
	if len(t.Key) > 0 {
		key, _ := keyClause(d.server.Load(), t.Key, typeIn(t, mirror.Step{}))
		items = append(items, key)
	}
	return runDDL(ctx, s, fmt.Sprintf("create table %s (%s)%s row_format=dynamic comment='%s'",
		d.Qualified(t.Name.Table), strings.Join(items, ", "), sink.TableOptions, mirrorComment+rand.Text()))
}

// Alter applies one step with one statement. A string column that does not fit in the row becomes a large object,
// because ColumnTypes knows neither the kept columns nor those that have yet to be converted.
func (d *dialect) Alter(ctx context.Context, s *sink.Session, t *mirror.Table, step mirror.Step) error {
	err := d.applyStep(ctx, s, t, step)
	if to := mysqltable.ParseType(step.Type); errorNumber(err) == errRowTooLarge && to.IsString() && d.server.Load().MaxBytes(to) > 0 {
		step.Type = sink.LargeObject(to, math.MaxInt).String() // also holds the values if the source lengthens the column
		return d.applyStep(ctx, s, t, step)
	}
	return err
}

func (d *dialect) applyStep(ctx context.Context, s *sink.Session, t *mirror.Table, step mirror.Step) error {
	s.Detail = nil // the plans refer to columns
	column := mysqltable.Quote(step.Column)
	switch step.Op {
	case mirror.AddColumn:
		return d.alter(ctx, s, t, "add column "+column+" "+step.Type+" null")
	case mirror.RenameColumn:
		return d.alter(ctx, s, t, "rename column "+column+" to "+mysqltable.Quote(step.To))
	case mirror.RetypeColumn:
		if step.Exact && mayRound(mysqltable.TypeOf(t.ColumnFold(step.Column)).SQLType, mysqltable.ParseType(step.Type)) {
			return mirror.ErrConversion
		}
		return d.retype(ctx, s, t, step)
	case mirror.ResetColumn:
		return d.reset(ctx, s, t, step)
	case mirror.SetNotNull, mirror.DropNotNull:
		def, err := d.columnDefinition(ctx, s, t, step.Column)
		if err != nil {
			return err
		}
		def.notNull = step.Op == mirror.SetNotNull
		return d.alter(ctx, s, t, def.modify())
	case mirror.DropColumn:
		return d.dropColumn(ctx, s, t, step.Column)
	case mirror.DropKey:
		return d.dropKey(ctx, s, t)
	case mirror.AddKey:
		key, _ := keyClause(d.server.Load(), step.Names, typeIn(t, mirror.Step{}))
		return d.alter(ctx, s, t, "add "+key)
	case mirror.DropTable:
		return runDDL(ctx, s, "drop table "+d.Qualified(t.Name.Table))
	case mirror.RenameTable:
		return d.alter(ctx, s, t, "rename to "+d.Qualified(step.Name.Table))
	}
	return fmt.Errorf("schema change %d: %w", step.Op, errors.ErrUnsupported)
}

func (d *dialect) alter(ctx context.Context, s *sink.Session, t *mirror.Table, clauses ...string) error {
	return runDDL(ctx, s, "alter table "+d.Qualified(t.Name.Table)+" "+strings.Join(clauses, ", "))
}

func dropKeyClause(t *mirror.Table) string {
	if mysqltable.DetailOf(t).PrefixKey {
		return "drop index " + mysqltable.PrefixIndex
	}
	return "drop primary key"
}

func (d *dialect) dropKey(ctx context.Context, s *sink.Session, t *mirror.Table) error {
	clauses := []string{dropKeyClause(t)}
	for _, name := range t.Key {
		if t.ColumnFold(name).AutoIncrement { // the server requires an index on it
			clauses = append(clauses, "add index ("+mysqltable.Quote(name)+")")
		}
	}
	return d.alter(ctx, s, t, clauses...)
}

// dropColumn drops a column, and the unique indexes and foreign keys that include it. The server would keep a unique
// index on the remaining columns, which the rows need not satisfy.
func (d *dialect) dropColumn(ctx context.Context, s *sink.Session, t *mirror.Table, name string) error {
	results, err := s.Query(ctx, "select constraint_name, referenced_table_name, column_name "+
		"from information_schema.key_column_usage"+d.whereName(t.Name))
	if err != nil {
		return err
	}
	var clauses []string
	for _, row := range results[0] {
		switch {
		case !strings.EqualFold(row[2].String, name): // MariaDB's own comparison would ignore accents
		case row[1].Valid:
			clauses = append(clauses, "drop foreign key "+mysqltable.Quote(row[0].String))
		default:
			clauses = append(clauses, "drop index "+mysqltable.Quote(row[0].String))
		}
	}
	return d.alter(ctx, s, t, append(clauses, "drop column "+mysqltable.Quote(name))...)
}

// mayRound reports whether the server might change a value in a conversion although it is in strict mode.
func mayRound(from, to *mysqltable.SQLType) bool {
	exact := func(t *mysqltable.SQLType) bool { return t.Kind() == tabledef.Int || t.Kind() == tabledef.Decimal }
	switch {
	case to.IsString():
		return false
	case exact(from) && exact(to):
		return to.Size(1) < from.Size(1)
	}
	return to.Kind() != from.Kind() || to.Size(0) < from.Size(0) || to.Kind() == tabledef.Float && to.String() != from.String()
}

// retype converts a column, keeping its attributes if they suit the new type.
func (d *dialect) retype(ctx context.Context, s *sink.Session, t *mirror.Table, step mirror.Step) error {
	def, err := d.columnDefinition(ctx, s, t, step.Column)
	if err != nil {
		return err
	}
	var rekey []string
	if slices.Contains(t.Key, step.Column) {
		if key, wide := keyClause(d.server.Load(), t.Key, typeIn(t, step)); wide || mysqltable.DetailOf(t).PrefixKey {
			rekey = []string{dropKeyClause(t), "add " + key}
		}
	}
	def.sqlType, def.check = step.Type, ""
	err = d.alter(ctx, s, t, append(rekey, def.modify())...)
	if slices.Contains(indexSizeErrors, errorNumber(err)) {
		shortened, queryErr := d.shortenIndexes(ctx, s, t, step)
		if queryErr != nil {
			return queryErr
		}
		rekey = append(rekey, shortened...)
		err = d.alter(ctx, s, t, append(rekey, def.modify())...)
	}
	if slices.Contains(attributeErrors, errorNumber(err)) && !def.generated {
		def.attributes = ""
		err = d.alter(ctx, s, t, append(rekey, def.modify())...)
	}
	if slices.Contains(conversionErrors, errorNumber(err)) {
		return mirror.ErrConversion
	}
	return err
}

// shortenIndexes returns the clauses that replace the secondary indexes on a retyped column with prefix indexes. Those
// are not unique, because different values can have the same prefix.
func (d *dialect) shortenIndexes(ctx context.Context, s *sink.Session, t *mirror.Table, step mirror.Step) (clauses []string, err error) {
	results, err := s.Query(ctx, "select index_name, column_name from information_schema.statistics"+d.whereName(t.Name)+
		" and index_type = 'BTREE' and index_name not in ('PRIMARY', '"+mysqltable.PrefixIndex+"') order by seq_in_index")
	if err != nil {
		return nil, err
	}
	indexes := map[string][]string{}
	for _, row := range results[0] {
		indexes[row[0].String] = append(indexes[row[0].String], row[1].String)
	}
	for _, name := range slices.Sorted(maps.Keys(indexes)) {
		if columns := indexes[name]; slices.Contains(columns, step.Column) && !slices.Contains(columns, "") {
			clauses = append(clauses, "drop index "+mysqltable.Quote(name), "add index "+mysqltable.Quote(name)+" "+prefixes(d.server.Load(), columns, typeIn(t, step)))
		}
	}
	return clauses, nil
}

// reset empties a column and changes its type. It replaces the column if the server has no conversion between the types.
func (d *dialect) reset(ctx context.Context, s *sink.Session, t *mirror.Table, step mirror.Step) error {
	if done, err := d.setAll(ctx, s, t, step.Column, "null"); err != nil {
		return err
	} else if done {
		if err := d.retype(ctx, s, t, step); !errors.Is(err, mirror.ErrConversion) {
			return err
		}
	}
	return d.replaceColumn(ctx, s, t, step, "")
}

// fill sets a column to the only value of r in all rows.
func (d *dialect) fill(ctx context.Context, s *sink.Session, r *mirror.Rows) error {
	row, invalid := (&encoder{fields: r.Columns, engine: r.Engine}).row(r.Values[0])
	if invalid != nil {
		return invalid
	}
	c, value := r.Columns[0], string(row.values[0])
	if done, err := d.setAll(ctx, s, r.Table, c.Name, value); done || err != nil {
		return err
	}
	if err := d.replaceColumn(ctx, s, r.Table, mirror.Step{Column: c.Name, Type: c.Type}, " default ("+value+")"); err != nil {
		return err
	}
	return d.alter(ctx, s, r.Table, "modify column "+mysqltable.Quote(c.Name)+" "+c.Type+nullability(c.NotNull))
}

// setAll sets a column to a literal in all rows, unless that would fire triggers.
func (d *dialect) setAll(ctx context.Context, s *sink.Session, t *mirror.Table, column, literal string) (done bool, err error) {
	plan, err := d.triggerPlan(ctx, s, t)
	if err != nil || len(plan.names) > 0 {
		return false, err
	}
	set := []string{mysqltable.Quote(column) + " = " + literal}
	for _, c := range t.Columns {
		if name := mysqltable.TypeOf(c).Name; c.Name != column && !c.Generated && (name == "timestamp" || name == "datetime") {
			set = append(set, mysqltable.Quote(c.Name)+" = "+mysqltable.Quote(c.Name)) // prevents ON UPDATE CURRENT_TIMESTAMP
		}
	}
	update := "update " + d.Qualified(t.Name.Table) + " set " + strings.Join(set, ", ")
	if literal == "null" {
		update += " where " + mysqltable.Quote(column) + " is not null"
	}
	return true, runDDL(ctx, s, update)
}

// replaceColumn drops a column and adds it again, with the step's type and the given attributes.
func (d *dialect) replaceColumn(ctx context.Context, s *sink.Session, t *mirror.Table, step mirror.Step, attributes string) error {
	column, i, position := mysqltable.Quote(step.Column), slices.Index(t.Columns, t.ColumnFold(step.Column)), " first"
	if i > 0 {
		position = " after " + mysqltable.Quote(t.Columns[i-1].Name)
	}
	clauses := []string{"drop column " + column, "add column " + column + " " + step.Type + nullability(t.Columns[i].NotNull) + attributes + position}
	if slices.Contains(t.Key, step.Column) {
		key, _ := keyClause(d.server.Load(), t.Key, typeIn(t, step))
		clauses = append(clauses, dropKeyClause(t), "add "+key)
	}
	return d.alter(ctx, s, t, clauses...)
}

// columnDefinition is a column's definition, in parts. MODIFY COLUMN drops every attribute that it does not repeat.
type columnDefinition struct {
	name, sqlType, attributes, check string
	notNull, generated               bool
}

func (c *columnDefinition) modify() string {
	start := "modify column " + mysqltable.Quote(c.name) + " " + c.sqlType
	switch {
	case !c.generated:
		return start + nullability(c.notNull) + c.attributes + c.check
	case c.notNull:
		return start + c.attributes + " not null" + c.check
	}
	return start + c.attributes + c.check
}

// columnDefinition reads a column's definition from SHOW CREATE TABLE.
func (d *dialect) columnDefinition(ctx context.Context, s *sink.Session, t *mirror.Table, name string) (*columnDefinition, error) {
	results, err := s.Query(ctx, "show create table "+d.Qualified(t.Name.Table))
	if err != nil {
		return nil, err
	}
	create := results[0][0][1].String
	items, rest := mysqltable.Syntax.Scan(create).Group()
	for len(items) > 0 {
		n := items.Find(",")
		if items[0].Kind == sqllex.Quoted && items[0].Text == name {
			def := parseColumn(create[:slices.Concat(items[n:], rest).At(0).Start], items[:n])
			def.generated = t.ColumnFold(name).Generated
			return def, nil
		}
		items = items[min(n+1, len(items)):]
	}
	return nil, fmt.Errorf("table %s has no column %s", t.Name, mysqltable.Quote(name))
}

// parseColumn splits the column definition at the end of create. Versioned comments, such as that for INVISIBLE, stay
// in place.
func parseColumn(create string, column sqllex.Tokens) *columnDefinition {
	def := &columnDefinition{name: column[0].Text}
	if i := column.Find("check"); i < len(column) {
		def.check, create, column = " "+create[column[i].Start:], create[:column[i].Start], column[:i]
	}
	i := 2 + column[2:].Find("not", "null", "default", "generated", "auto_increment", "comment", "invisible", "on")
	def.sqlType = create[column[1].Start:column[i-1].End]
	at := column[i-1].End
	for i += column[i:].Find("null"); i < len(column); i += 1 + column[i+1:].Find("null") {
		start := column[i].Start
		if column[i-1].Is("not", "default") {
			start, def.notNull = column[i-1].Start, def.notNull || column[i-1].Is("not")
		}
		def.attributes, at = def.attributes+create[at:start], column[i].End
	}
	def.attributes += create[at:]
	return def
}
