package sqlite

import (
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// table is the schema of a user table.
type table struct {
	exists  bool
	columns []column
	// mark is the random identifier of a table that this package created. New event fields are added to it as columns.
	mark string
	// strict is set if constraints or triggers check inserted rows beyond their column types.
	strict bool
}

type column struct {
	name         string
	declaredType string // the declared type
	affinity     Affinity
	// converts is set if the column stores numeric text as a number.
	converts bool
	// required is set if an insert must supply a value. generated is set if SQLite computes it.
	required, generated bool
	// jsonNull is set for a JSON column that does not accept NULL, and therefore stores a null as the JSON value.
	jsonNull bool
}

func (t *table) id() sqlsink.TableID { return sqlsink.TableID{Exists: t.exists, Mark: t.mark} }

func (t *table) find(name string) *column {
	// SQLite ignores case in names
	i := slices.IndexFunc(t.columns, func(c column) bool { return strings.EqualFold(c.name, name) })
	if i < 0 {
		return nil
	}
	return &t.columns[i]
}

// named returns the columns with the given names. A missing one gets a placeholder, so that SQLite reports it.
func (t *table) named(names []string) []*column {
	columns := make([]*column, len(names))
	for i, name := range names {
		if columns[i] = t.find(name); columns[i] == nil {
			columns[i] = &column{name: name}
		}
	}
	return columns
}

// Quote returns a quoted identifier.
func Quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

var (
	// MarkPattern matches the mark in a managed table's definition.
	MarkPattern  = regexp.MustCompile(`/\* made by Gesta: (\w+) \*/`)
	checkPattern = regexp.MustCompile(`(?i)\bcheck\s*\(`)
)

func (d *Dialect) describe(ctx context.Context, tx *sql.Tx) (*table, error) {
	return describe(ctx, tx, d.plan.Table)
}

func describe(ctx context.Context, tx *sql.Tx, name string) (*table, error) {
	t, declared, triggers := &table{}, "", 0
	err := tx.QueryRowContext(ctx, `select coalesce(sql, ''), (select count(*) from sqlite_schema where type = 'trigger' and tbl_name = s.name)
		from sqlite_schema s where type in ('table', 'view') and name = ? collate nocase`, name).Scan(&declared, &triggers)
	if err == sql.ErrNoRows {
		return t, nil
	} else if err != nil {
		return nil, err
	}
	t.exists, t.strict = true, triggers > 0 || checkPattern.MatchString(declared)
	if at := MarkPattern.FindStringSubmatch(declared); at != nil {
		t.mark = at[1]
	}
	found, err := tx.QueryContext(ctx, `select name, type, "notnull" and dflt_value is null and hidden = 0, hidden > 1,
		"notnull" and lower(type) in ('json', 'jsonb'), lower(type) = 'any' and (select strict from pragma_table_list(?1))
		from pragma_table_xinfo(?1) where hidden <> 1`, name)
	if err != nil {
		return nil, err
	}
	defer found.Close()
	for found.Next() {
		var c column
		var verbatim bool
		if err := found.Scan(&c.name, &c.declaredType, &c.required, &c.generated, &c.jsonNull, &verbatim); err != nil {
			return nil, err
		}
		c.affinity = AffinityOf(c.declaredType)
		if c.declaredType == "" {
			c.affinity = Blob
		}
		c.converts = c.affinity != Text && c.affinity != Blob && !verbatim
		t.columns = append(t.columns, c)
	}
	return t, found.Err()
}

// typeOf returns the type for a new column. The type "any" stores each value unchanged.
func typeOf(c *sqlsink.Column) string {
	switch {
	case c.Type != "":
		return StrictTypes[AffinityOf(c.Type)]
	case c.Integer:
		return "integer"
	case c.Kind == filter.Text, c.Kind == filter.Time, c.Kind == filter.JSON:
		return "text"
	}
	return "any"
}

// EnsureTable creates the table or adds newly configured columns, if permitted.
func (d *Dialect) EnsureTable(ctx context.Context, s *Session, _ *sqlsink.Checkpoint) error {
	if err := s.Begin(ctx); err != nil {
		return err
	}
	if _, err := d.prepare(ctx, s.Tx, nil); err != nil {
		return err
	}
	return s.Commit(ctx)
}

// Prepare returns the writer for a batch. Any DDL is part of the batch's transaction.
func (d *Dialect) Prepare(ctx context.Context, s *Session, b *sqlsink.Batch) (_ sqlsink.Writer, ended bool, err error) {
	t, err := d.prepare(ctx, s.Tx, b.Columns)
	if err != nil {
		return nil, false, err
	}
	s.target = t.id()
	return d.writer(s, t, b.Columns), false, b.ResolveCopies(t.stores)
}

// stores describes a column for ResolveCopies.
func (t *table) stores(name string) sqlsink.Stores {
	c := t.find(name)
	return sqlsink.Stores{Number: c != nil && c.converts}
}

// prepare creates the table, or adds the columns that are new in the definition or the batch, if permitted.
func (d *Dialect) prepare(ctx context.Context, tx *sql.Tx, names []string) (*table, error) {
	if err := checkFieldNames(names); err != nil {
		return nil, err
	}
	t, err := d.describe(ctx, tx)
	if err == nil && d.live != "" && !t.exists {
		t, err = d.copyTable(ctx, tx)
	}
	if err != nil || d.plan.NoCreate || t.exists && t.mark == "" {
		return t, err
	}
	made := !t.exists
	if made {
		if _, err := tx.ExecContext(ctx, d.create()); err != nil {
			return nil, err
		}
		if t, err = d.describe(ctx, tx); err != nil {
			return nil, err
		}
	}
	columns := slices.Clone(d.plan.Columns)
	for _, name := range names[min(len(columns), len(names)):] { // columns derived from event fields
		columns = append(columns, sqlsink.Column{Name: name})
	}
	changed := false
	for _, c := range columns {
		if exists := t.find(c.Name) != nil; exists && !made {
			continue
		}
		added, err := d.add(ctx, tx, t, &c)
		if err != nil {
			return nil, err
		}
		changed = changed || added
	}
	if !changed {
		return t, nil
	}
	return d.describe(ctx, tx)
}

// add records a column in gesta_columns and creates it if it is missing. A column that was recorded earlier has been
// dropped by the user and is not recreated.
func (d *Dialect) add(ctx context.Context, tx *sql.Tx, t *table, c *sqlsink.Column) (added bool, err error) {
	inserted, err := tx.ExecContext(ctx, "insert into gesta_columns values (?, ?) on conflict do nothing", t.mark, c.Name)
	if err != nil || t.find(c.Name) != nil {
		return false, err
	}
	if n, err := inserted.RowsAffected(); n == 0 || err != nil {
		return false, err
	}
	_, err = tx.ExecContext(ctx, fmt.Sprintf("alter table %s add column %s %s", Quote(d.plan.Table), Quote(c.Name), typeOf(c)))
	return true, err
}

// checkFieldNames rejects event fields whose names are invalid or differ only in case.
func checkFieldNames(names []string) error {
	seen := make(map[string]bool, len(names))
	for _, name := range names {
		if folded := strings.ToLower(name); seen[folded] || name == "" || strings.Contains(name, "\x00") {
			return sqlsink.MappingFailure(name, fmt.Errorf("field %.80q cannot be used as a column: its name is invalid or differs from another only in case", name))
		} else {
			seen[folded] = true
		}
	}
	return nil
}

func (d *Dialect) create() string {
	var columns, keys []string
	for _, c := range d.plan.Keys {
		of := typeOf(&c)
		if of == "any" {
			of = "text"
		}
		columns, keys = append(columns, Quote(c.Name)+" "+of+" not null"), append(keys, Quote(c.Name))
	}
	for _, c := range d.plan.Columns {
		columns = append(columns, Quote(c.Name)+" "+typeOf(&c))
	}
	return fmt.Sprintf("create table %s ( /* made by Gesta: %s */ %s, primary key (%s)) strict", Quote(d.plan.Table), rand.Text(), strings.Join(columns, ", "), strings.Join(keys, ", "))
}

// checkKeys rejects a table whose key column would convert the values that it is given.
func (d *Dialect) checkKeys(t *table) error {
	for _, k := range d.plan.Keys {
		c := t.find(k.Name)
		if c == nil || t.mark != "" || c.affinity == Text || c.affinity == Blob || c.affinity == Integer && (k.Integer || k.Type != "") {
			continue
		}
		return &subscription.Failure{Fault: subscription.FaultSink, Table: d.plan.Table, Column: k.Name, Message: fmt.Sprintf(
			"key column %s is not a text column, so SQLite would treat 007 as 7; change it to text, or specify an integer key with {value: …, type: integer}", Quote(k.Name))}
	}
	return nil
}
