package mysql

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// MaxNameLength is the maximum length of an identifier, in characters.
const MaxNameLength = 64

// table is the catalog's description of a user table. It is immutable once read.
type table struct {
	exists, view bool
	engine       string
	columns      []column
	// mark is the random identifier of a table that this package created.
	mark string
	// managed is set if this package created the table and no column has been dropped since. New event fields are then
	// added as columns.
	managed bool
	// createdColumns is the number of columns that this package has created.
	createdColumns int
	// unique maps the name of each unique index to its columns.
	unique map[string][]string
	// strict is set if constraints or triggers check inserted rows beyond their column types.
	strict bool
	// otherUnique is set if an insert can conflict on a unique index other than the key. keyIsPrimary is set if the key
	// is checked first.
	otherUnique, keyIsPrimary bool
	// triggers maps trigger names to their bodies.
	triggers map[string]string
}

type column struct {
	name, declaredType string
	typ                SQLType // declared, parsed
	class              class
	precision          int // fractional second digits of a time column
	// scale is the number of fractional digits of a managed column that is widened on demand, and -1 otherwise.
	scale int
	// required is set if an insert must supply a value. generated is set if the server computes it.
	required, generated bool
	// folds is set if the collation treats some different strings as equal.
	folds bool
	// notNull is set if the column does not accept NULL, even if it has a default.
	notNull bool
	// textual is set for a JSON column that is stored as text, as in MariaDB. Values captured from such columns arrive
	// as strings.
	textual bool
	comment string
}

// find returns the named column, or nil. Like the server, it ignores case.
func (t *table) find(name string) *column {
	i := slices.IndexFunc(t.columns, func(c column) bool { return strings.EqualFold(c.name, name) })
	if i < 0 {
		return nil
	}
	return &t.columns[i]
}

// jsonNull reports whether c is a JSON column that does not accept NULL, and therefore stores a null as the JSON value.
func (c *column) jsonNull() bool { return c.class == document && c.notNull }

// writesJSONNull reports whether a batch has a null that the table stores as the JSON value. The server would accept
// that even after NOT NULL has been dropped, so such a batch must not rely on cached catalog data.
func (t *table) writesJSONNull(b *sqlsink.Batch) bool {
	return b.HasNull(func(name string) bool { c := t.find(name); return c != nil && c.jsonNull() })
}

// named returns the columns with the given names. A missing one gets a placeholder, so that the server reports it.
func (t *table) named(names []string) []*column {
	columns := make([]*column, len(names))
	for i, name := range names {
		if columns[i] = t.find(name); columns[i] == nil {
			columns[i] = &column{name: name, scale: -1}
		}
	}
	return columns
}

// Qualified returns the quoted name of a table in the target table's database.
func (d *Dialect) Qualified(name string) string { return Quote(d.Database) + "." + Quote(name) }

// name returns the name of the target table, without its database.
func (d *Dialect) name() string {
	_, name := sqlsink.SplitName(d.plan.Table)
	return name
}

// target returns the quoted, qualified name of the target table.
func (d *Dialect) target() string { return d.Qualified(d.name()) }

// whereTable returns the WHERE clause that selects the target table in information_schema.
func (d *Dialect) whereTable() string {
	return " where table_schema = " + Text(d.Database) + " and table_name = " + Text(d.name())
}

// checkNames rejects names that are too long or that differ only in case.
func checkNames(p *sqlsink.Plan, at string) error {
	refuse := func(field, format string, args ...any) error {
		field = at + "." + field
		return errs.New(errs.Invalid, field+" "+format, args...).With("field", field)
	}
	database, name := sqlsink.SplitName(p.Table)
	if longest := max(len([]rune(database)), len([]rune(name))); longest > MaxNameLength {
		return refuse("table", "has %d characters; names in MySQL have at most %d", longest, MaxNameLength)
	}
	seen := map[string]bool{}
	for _, c := range slices.Concat(p.Keys, p.Columns) {
		folded := strings.ToLower(c.Name)
		switch {
		case len([]rune(c.Name)) > MaxNameLength:
			return refuse("columns."+c.Name, "has %d characters; names in MySQL have at most %d", len([]rune(c.Name)), MaxNameLength)
		case seen[folded]:
			return refuse("columns."+c.Name, "is a duplicate; MySQL column names are case-insensitive")
		}
		seen[folded] = true
	}
	return nil
}

// checkFieldNames rejects event fields whose names are not valid column names.
func checkFieldNames(names []string) error {
	seen := make(map[string]bool, len(names))
	for _, name := range names {
		folded := strings.ToLower(name)
		if !isName(name) || seen[folded] {
			return sqlsink.MappingFailure(name, fmt.Errorf("field %.80q cannot be used as a column: "+
				"MySQL column names have 1 to %d characters and are case-insensitive", name, MaxNameLength))
		}
		seen[folded] = true
	}
	return nil
}

func isName(s string) bool {
	return s != "" && len([]rune(s)) <= MaxNameLength && !strings.Contains(s, "\x00") && !strings.HasSuffix(s, " ")
}

// The comments that identify managed tables and columns.
var (
	tableComment  = regexp.MustCompile(`^Made by Gesta as ([A-Z0-9]+), with (\d+) columns`)
	columnComment = regexp.MustCompile(`^Gesta(?:: (JSON|any number|copy .*))?$`)
)

func commentOf(mark string, columns int) string {
	const made = "Made by Gesta as %s, with %d columns; it adds those that events bring until one is removed"
	return fmt.Sprintf(made, mark, columns)
}

// markIn extracts the mark from a table comment, or returns "" if there is none.
func markIn(comment string) string {
	if at := tableComment.FindStringSubmatch(comment); at != nil {
		return at[1]
	}
	return ""
}

// describe returns the catalog queries for a table.
func (d *Dialect) describe(name string, mariaDB bool) string {
	at := func(schema, table string) string {
		return fmt.Sprintf(" where %s = %s and %s = %s", schema, Text(d.Database), table, Text(name))
	}
	usual := at("table_schema", "table_name")
	checks := "select check_clause from information_schema.check_constraints" + at("constraint_schema", "table_name")
	if !mariaDB {
		checks = `select check_clause from information_schema.table_constraints t
			join information_schema.check_constraints c using (constraint_schema, constraint_name)` +
			at("t.table_schema", "t.table_name") + " and t.constraint_type = 'CHECK' and t.enforced = 'YES'"
	}
	return strings.Join([]string{
		"select table_type <> 'BASE TABLE', coalesce(engine, ''), table_comment from information_schema.tables" + usual,
		`select column_name, data_type, column_type, coalesce(datetime_precision, 0), coalesce(collation_name, ''),
			is_nullable = 'NO' and column_default is null and extra not like '%auto_increment%',
			coalesce(generation_expression, '') <> '', column_comment, is_nullable = 'NO'
			from information_schema.columns` + usual + " order by ordinal_position",
		`select index_name, concat(coalesce(column_name, ''), coalesce(concat(' ', sub_part), ''))
			from information_schema.statistics` + usual + " and non_unique = 0 order by index_name, seq_in_index",
		"select trigger_name, action_statement from information_schema.triggers" +
			at("event_object_schema", "event_object_table"),
		checks,
	}, "; ")
}

// read returns the description of a table in the target table's database.
func (d *Dialect) read(ctx context.Context, s *Session, name string) (*table, error) {
	results, err := s.Query(ctx, d.describe(name, s.Info.MariaDB))
	if err != nil {
		return nil, err
	}
	return parseTable(results), nil
}

func parseTable(results []Result) *table {
	t := &table{triggers: map[string]string{}, unique: map[string][]string{}}
	if len(results[0]) == 0 {
		return t
	}
	yes := func(row Result, i, k int) bool { return row[i][k].String == "1" }
	t.exists, t.view, t.engine = true, yes(results[0], 0, 0), results[0][0][1].String
	if at := tableComment.FindStringSubmatch(results[0][0][2].String); at != nil {
		t.mark = at[1]
		t.createdColumns, _ = strconv.Atoi(at[2])
	}
	commented := 0
	for i, row := range results[1] {
		c := column{name: row[0].String, declaredType: row[2].String, class: classes[row[1].String], scale: -1}
		c.required, c.generated, c.notNull = yes(results[1], i, 5), yes(results[1], i, 6), yes(results[1], i, 8)
		c.precision, _ = strconv.Atoi(row[3].String)
		c.comment, c.typ = row[7].String, *ParseType(c.declaredType)
		collation := row[4].String
		c.folds = collation != "" && collation != "utf8mb4_0900_bin" && collation != "utf8mb4_nopad_bin"
		if at := columnComment.FindStringSubmatch(row[7].String); at != nil {
			commented++
			c.applyComment(at[1])
		}
		t.columns = append(t.columns, c)
	}
	t.managed = t.mark != "" && commented >= t.createdColumns
	for _, row := range results[2] {
		t.unique[row[0].String] = append(t.unique[row[0].String], row[1].String)
	}
	for _, row := range results[3] {
		t.triggers[row[0].String] = row[1].String
	}
	for _, row := range results[4] {
		t.check(row[0].String)
	}
	t.strict = t.strict || len(t.triggers) > 0
	return t
}

// applyComment applies the type annotation in a managed column's comment.
func (c *column) applyComment(annotation string) {
	switch annotation {
	case "JSON":
		c.class = document
	case "any number":
		c.scale = 0
		if _, scale, ok := strings.Cut(c.declaredType, ","); ok {
			c.scale, _ = strconv.Atoi(strings.TrimRight(scale, ") "))
		}
	}
}

// validJSON matches the check constraint with which MariaDB implements the json type.
var validJSON = regexp.MustCompile("^\\(?json_valid\\(`([^`]+)`\\)\\)?$")

func (t *table) check(clause string) {
	at := validJSON.FindStringSubmatch(clause)
	if at == nil {
		t.strict = true
	} else if c := t.find(at[1]); c != nil && c.class != document {
		c.class, c.textual = document, true
	}
}
