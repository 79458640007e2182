package mysql

import (
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// numberSize describes the values that a numeric column must hold.
type numberSize struct {
	// scale is the number of fractional digits. large is set if the integer part may exceed a bigint.
	scale int
	large bool
}

// MaxDigits and maxScale limit the precision and the scale of a decimal.
const MaxDigits, maxScale = 65, 30

func (z *numberSize) add(v filter.Result) {
	s := v.Text
	if strings.ContainsAny(s, "eE") {
		if s = sqlsink.Integer(v); s == v.Text {
			z.scale = maxScale
			return
		}
	}
	s, fraction, _ := strings.Cut(s, ".")
	z.scale = max(z.scale, min(len(fraction), maxScale))
	if len(s) > len(strconv.Itoa(math.MaxInt64))-1 {
		z.large = true
	}
}

func (z numberSize) String() string {
	if z.scale == 0 && !z.large {
		return "bigint"
	}
	scale := z.scale
	if scale == 1 { // monetary amounts need two, even if the first value has one
		scale = 2
	}
	return fmt.Sprintf("decimal(%d,%d)", MaxDigits, scale)
}

// requirement is the kind and size of the values that a batch has for a column.
type requirement struct {
	kind filter.Kind
	size numberSize
	// origin is the captured column that the column copies. Its Table is nil if there is none.
	origin sqlsink.Origin
}

// requirements examines the batch's values for columns that are missing or may need widening. The names are sorted.
func (d *Dialect) requirements(t *table, b *sqlsink.Batch) (names []string, all map[string]*requirement) {
	kinds := b.Kinds(d.plan, func(name string) bool { c := t.find(name); return c == nil || c.scale >= 0 })
	all = make(map[string]*requirement, len(kinds))
	for _, name := range kinds.Names() {
		all[name] = &requirement{kind: kinds[name]}
		all[name].origin, _ = b.Origin(name)
	}
	sized := func(name string, of func(*sqlsink.Touch) filter.Result) {
		if w := all[name]; w != nil && w.kind == filter.Number {
			for i := range b.Touches {
				if v := of(&b.Touches[i]); v.Kind == filter.Number {
					w.size.add(v)
				}
			}
		}
	}
	for i, name := range b.Columns {
		sized(name, func(t *sqlsink.Touch) (v filter.Result) {
			if i < len(t.Values) {
				v = t.Values[i]
			}
			return v
		})
	}
	for i, c := range d.plan.Keys {
		sized(c.Name, func(t *sqlsink.Touch) filter.Result { return t.Key[i] })
	}
	return kinds.Names(), all
}

// typeOf returns the type and comment for a new column, or "" if the type is not known yet.
func (d *Dialect) typeOf(c *sqlsink.Column, w *requirement, mariaDB bool) string {
	if w == nil {
		w = &requirement{}
	}
	kind := c.Kind
	if kind == filter.None {
		kind = w.kind
	}
	key := d.isKey(c.Name)
	switch {
	case c.Type != "":
		return c.Type + " comment 'Gesta'"
	case w.origin.Table != nil:
		of := d.copyType(c.Name, w.origin, mariaDB)
		return of + " comment " + Text(w.origin.Mark(of))
	case c.Document:
		return "longtext comment 'Gesta: JSON'" // accepts values that json rejects, and preserves all digits
	case c.Integer:
		return "bigint comment 'Gesta'"
	case kind == filter.Number:
		return w.size.String() + " comment 'Gesta: any number'"
	case key && (kind == filter.Text || kind == filter.JSON):
		return d.textKey(mariaDB) + " comment 'Gesta'"
	case key && kind == filter.Bytes:
		return fmt.Sprintf("varbinary(%d) comment 'Gesta'", MaxKeyBytes/len(d.plan.Keys))
	}
	return map[filter.Kind]string{
		filter.Bool: "boolean comment 'Gesta'", filter.Text: "longtext comment 'Gesta'",
		filter.Time: "datetime(6) comment 'Gesta'", filter.Bytes: "longblob comment 'Gesta'",
		filter.JSON: "json comment 'Gesta: JSON'",
	}[kind]
}

func (d *Dialect) isKey(column string) bool {
	return slices.ContainsFunc(d.plan.Keys, func(k sqlsink.Column) bool { return k.Name == column })
}

// textKey returns the type of a key column for strings.
func (d *Dialect) textKey(mariaDB bool) string {
	return fmt.Sprintf("varchar(%d) character set utf8mb4 collate %s", MaxKeyBytes/4/len(d.plan.Keys), BinaryCollation[mariaDB])
}

// MaxKeyBytes is the maximum size of an index key.
const MaxKeyBytes = 3072

// BinaryCollation holds the collation that distinguishes all strings. The map key is true for MariaDB.
var BinaryCollation = map[bool]string{false: "utf8mb4_0900_bin", true: "utf8mb4_nopad_bin"}

// TableOptions follows the columns in every CREATE TABLE statement.
const TableOptions = " engine=InnoDB default charset=utf8mb4"

// create returns the CREATE TABLE statement, with the columns whose types are known. It returns "" if the type of a key
// column is not known yet.
func (d *Dialect) create(names []string, requirements map[string]*requirement, mariaDB bool) string {
	var columns, keys []string
	for _, c := range d.plan.Keys {
		of := d.typeOf(&c, requirements[c.Name], mariaDB)
		if of == "" {
			return ""
		}
		columns, keys = append(columns, Quote(c.Name)+" "+notNull(of)), append(keys, Quote(c.Name))
	}
	others := slices.Clone(d.plan.Columns)
	for _, name := range names {
		named := func(c sqlsink.Column) bool { return strings.EqualFold(c.Name, name) }
		if !slices.ContainsFunc(d.plan.Keys, named) && !slices.ContainsFunc(others, named) {
			others = append(others, sqlsink.Column{Name: name}) // a column derived from event fields
		}
	}
	for _, c := range others {
		if of := d.typeOf(&c, requirements[c.Name], mariaDB); of != "" {
			columns = append(columns, Quote(c.Name)+" "+of)
		}
	}
	comment := Text(commentOf(rand.Text(), len(columns)))
	return fmt.Sprintf("create table if not exists %s (%s, primary key (%s))%s comment=%s",
		d.target(), strings.Join(columns, ", "), strings.Join(keys, ", "), TableOptions, comment)
}

// notNull adds the constraint to a result of typeOf.
func notNull(of string) string {
	at := strings.LastIndex(of, " comment ")
	return of[:at] + " not null" + of[at:]
}

// neededDDL returns the DDL statements that a batch needs and that are permitted. If b is nil, it returns those that do
// not depend on events.
func (d *Dialect) neededDDL(t *table, b *sqlsink.Batch, mariaDB bool) []string {
	switch {
	case d.live != "" && !t.exists:
		return d.copyTable()
	case d.plan.NoCreate || t.exists && (b == nil || !t.managed):
		return nil
	}
	if b == nil {
		b = &sqlsink.Batch{}
	}
	names, requirements := d.requirements(t, b)
	if !t.exists {
		if ddl := d.create(names, requirements, mariaDB); ddl != "" {
			return []string{ddl}
		}
		return nil
	}
	return d.alter(t, names, requirements, mariaDB)
}

// alter returns statements that add a batch's new columns and widen numeric ones.
func (d *Dialect) alter(t *table, names []string, requirements map[string]*requirement, mariaDB bool) (all []string) {
	var parts []string
	added := 0
	for _, name := range names {
		c, has := d.plan.Column(name), t.find(name)
		switch w := requirements[name]; {
		case has == nil:
			parts, added = append(parts, fmt.Sprintf("add column %s %s", Quote(name), d.typeOf(&c, w, mariaDB))), added+1
		case has.scale >= 0 && w.kind == filter.Number && !has.canStore(w.size):
			// grow in steps, because altering a large table is slow
			w.size.scale = max(w.size.scale, min(2*has.scale, maxScale))
			of := d.typeOf(&c, w, mariaDB)
			if has.required {
				of = notNull(of)
			}
			parts = append(parts, fmt.Sprintf("modify column %s %s", Quote(has.name), of))
		}
	}
	if len(parts) > 0 {
		all = append(all, "alter table "+d.target()+" "+strings.Join(parts, ", "))
	}
	if added > 0 { // separate, because ADD COLUMN is instant only on its own
		all = append(all, fmt.Sprintf("alter table %s comment=%s", d.target(), Text(commentOf(t.mark, t.createdColumns+added))))
	}
	return all
}

// canStore reports whether a managed numeric column can store values of the given size.
func (c *column) canStore(z numberSize) bool {
	return z.scale <= c.scale && (!z.large || c.class != integer)
}

// EnsureTable creates a missing table if its types do not depend on events, and validates the table.
func (d *Dialect) EnsureTable(ctx context.Context, s *Session, _ *sqlsink.Checkpoint) error {
	_, err := d.prepare(ctx, s, nil)
	return err
}

// Prepare returns the writer for a batch. Unless the cached catalog data is sufficient, it ends the transaction first,
// because DDL would commit it.
func (d *Dialect) Prepare(ctx context.Context, s *Session, b *sqlsink.Batch) (_ sqlsink.Writer, ended bool, err error) {
	if err := checkFieldNames(b.Columns); err != nil {
		return nil, false, err
	}
	t := d.known.Load()
	if ended = t == nil || !t.exists || t.writesJSONNull(b) || len(d.neededDDL(t, b, s.Info.MariaDB)) > 0 ||
		len(d.retypes(t, b, s.Info.MariaDB)) > 0; ended {
		s.Rollback()
		if t, err = d.prepare(ctx, s, b); err != nil {
			return nil, true, err
		}
	}
	return d.writer(s, t, b.Columns), ended, b.ResolveCopies(t.stores)
}

// prepare creates the table or columns that a batch needs, if permitted, and reads the catalog. If b is nil, it creates
// the table only if its types do not depend on events. Another worker may do the same concurrently.
func (d *Dialect) prepare(ctx context.Context, s *Session, b *sqlsink.Batch) (*table, error) {
	t, err := d.read(ctx, s, d.name())
	if err != nil {
		return nil, err
	}
	if change, retypes := d.neededDDL(t, b, s.Info.MariaDB), d.retypes(t, b, s.Info.MariaDB); len(change)+len(retypes) > 0 {
		if err := b.CheckOneType(); err != nil {
			return nil, err
		}
		if err := d.retype(ctx, s, retypes); err != nil {
			return nil, err
		}
		for _, definition := range change {
			if err := s.Run(ctx, definition); err != nil {
				return nil, err
			}
		}
		if t, err = d.read(ctx, s, d.name()); err != nil {
			return nil, err
		}
	}
	if err := d.validateTable(ctx, s, t); err != nil {
		return nil, err
	}
	d.known.Store(t)
	return t, nil
}
