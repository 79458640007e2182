package mysql

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// tableQuery reads a table in key order.
type tableQuery struct {
	rel     *cdc.Relation
	columns []column // those of rel, and then the extra cells of the keys
	rows    uint64   // estimated row count
	keys    []sortKey
	selects string
	from    string
	order   string
	version uint64 // the table's trackedTable.version before the catalog was read
	// approximateOrder reports that the server may sort strings without an index. It then ignores what follows their
	// first max_sort_length bytes, and in some collations the order differs from that of comparisons.
	approximateOrder bool
	// padsChars reports that a sort key is a CHAR with a NO PAD collation of MariaDB. Its index has padded values, so
	// comparisons must use them too: 'a' follows 'a\t' only if it is padded.
	padsChars bool
}

// queryOf builds a query that selects all columns of a table, as the binlog does.
func queryOf(t *table) *tableQuery { return queryInOrder(t, t.key) }

// queryInOrder is like queryOf, but orders the rows by the given columns.
func queryInOrder(t *table, order []string) *tableQuery {
	q := &tableQuery{rel: &cdc.Relation{Schema: t.schema, Table: t.name, KeyOrder: t.key}, rows: t.rows, from: " from " + quoted(t.schema, t.name)}
	q.padsChars = slices.ContainsFunc(order, func(name string) bool { return t.columns[t.column(name)].isNoPadChar() })
	var selected []string
	declared := t.types.byColumn()
	for _, c := range t.columns {
		column := columnOf(&c)
		if q.padsChars && c.isNoPadChar() {
			column.paddedLength, _ = strconv.Atoi(strings.Trim(c.typ, "char()"))
		}
		q.columns = append(q.columns, column)
		q.rel.Columns = append(q.rel.Columns, cdc.Column{
			Name: c.name, Type: uint32(column.form), Key: slices.Contains(t.key, c.name), NotNull: !c.nullable,
			SQLType: c.columnType(t.mariadb).sqlType(declared[strings.ToLower(c.name)]),
		})
		text := column.expression(c.name)
		if column.bits != 0 { // select as a double, because the text of a FLOAT loses digits
			text += " * 1e0"
		}
		if q.padsChars && c.dataType == "char" {
			text = "rtrim(" + text + ")"
		}
		selected = append(selected, text)
	}
	q.selects = strings.Join(selected, ", ")
	q.orderBy(t, order)
	return q
}

func (c *catalogColumn) isNoPadChar() bool {
	return c.dataType == "char" && strings.Contains(c.collation, "_nopad")
}

// expression returns the SQL for the value of the column with the given name. MariaDB logs and sorts a year(2) with its
// century, but returns and compares it without. Its zero value is the year 1900.
func (c *column) expression(name string) string {
	if c.twoDigitYear {
		return fmt.Sprintf("if(year(%[1]s) = 1900, 0, year(%[1]s))", quoted(name))
	}
	return quoted(name)
}

// literal converts a cell's text into a SQL literal for a comparison. The text is row data, so it is encoded unless it
// has the form that the column's type requires.
func (c *column) literal(text string) string {
	switch {
	case c.typ == mysql.MYSQL_TYPE_SET: // SET and ENUM values sort by their numeric value
		bits := uint64(0)
		for i, label := range c.labels {
			if slices.Contains(strings.Split(text, ","), string(label)) {
				bits |= 1 << i
			}
		}
		return strconv.FormatUint(bits, 10)
	case c.labels != nil:
		for i, label := range c.labels {
			if string(label) == text {
				return strconv.Itoa(i + 1)
			}
		}
		return "0"
	case c.bits == 32: // the server compares as a double, which the shortest text of a FLOAT does not equal
		value, _ := strconv.ParseFloat(text, 32) // appendFloat wrote it
		return strconv.FormatFloat(value, 'e', -1, 64)
	case c.form == asNumber && numberLiteral.MatchString(text):
		return text
	case c.form == asBytes && bytesLiteral.MatchString(text):
		return "x'" + strings.TrimPrefix(text, bytesPrefix) + "'"
	}
	text += strings.Repeat(" ", max(0, c.paddedLength-utf8.RuneCountInString(text)))
	return "_utf8mb4 x'" + hex.EncodeToString([]byte(text)) + "'"
}

// columnOf returns the information needed to convert a query's values to the same text as the binlog's.
func columnOf(c *catalogColumn) column {
	column := column{}
	switch c.dataType {
	case "tinyint", "smallint", "mediumint", "int", "bigint":
		column.form = asNumber
	case "decimal":
		column.form, column.typ = asNumber, mysql.MYSQL_TYPE_NEWDECIMAL
	case "float":
		column.form, column.bits = asNumber, 32
	case "double":
		column.form, column.bits = asNumber, 64
	case "bit":
		column.form, column.typ = asNumber, mysql.MYSQL_TYPE_BIT
	case "year":
		column.form, column.typ = asNumber, mysql.MYSQL_TYPE_YEAR
		column.twoDigitYear = c.typ == "year(2)"
	case "json":
		column.form = asJSON
	case "datetime":
		column.form = asLocal
	case "timestamp":
		column.form = asInstant
	case "enum":
		column.labels = labelsOf(c.typ)
	case "set":
		column.typ, column.labels = mysql.MYSQL_TYPE_SET, labelsOf(c.typ)
	case "char", "varchar", "tinytext", "text", "mediumtext", "longtext", "date", "time", "uuid", "inet4", "inet6":
	default: // binary, varbinary, blob, vector and spatial types
		column.form = asBytes
	}
	return column
}

// labelsOf parses the labels of a column type such as enum('a',x'e9'). MySQL shows a label in hexadecimal if it is not
// valid text.
func labelsOf(typ string) (labels [][]byte) {
	list, _ := sqllex.MySQL.Scan(typ).Group()
	for i, t := range list {
		if label, err := hex.DecodeString(t.Text); list.At(i-1).Is("x") && err == nil {
			labels = append(labels, label)
		} else if t.Kind == sqllex.String {
			labels = append(labels, []byte(t.Text))
		}
	}
	return labels
}

// withSettings adds a server-side time limit to a query, and the SQL mode that it needs.
func (q *tableQuery) withSettings(s *server, query string) string {
	if s.mariadb {
		mode := ""
		if q.padsChars {
			mode = ", sql_mode = '" + sqlMode + ",PAD_CHAR_TO_FULL_LENGTH'"
		}
		return fmt.Sprintf("set statement max_statement_time = %d%s for %s", int(queryTimeout.Seconds()), mode, query)
	}
	return fmt.Sprintf("select /*+ max_execution_time(%d) */%s", queryTimeout.Milliseconds(), strings.TrimPrefix(query, "select"))
}

// page returns the statement that reads up to limit rows that match where, which may be empty.
func (q *tableQuery) page(where string, limit int) string {
	if where != "" {
		where = " where " + where
	}
	return "select " + q.selects + q.from + where + q.order + " limit " + strconv.Itoa(limit)
}

// scan runs a statement that selects the query's columns, and passes the text of each row's values to yield. NULL is
// nil. If yield fails, the session is closed, which discards the remaining rows.
func (q *tableQuery) scan(ctx context.Context, db querier, statement string, yield func(texts [][]byte) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	rows, err := db.QueryContext(ctx, statement)
	if err != nil {
		return err
	}
	defer func() {
		cancel()
		_ = rows.Close() // any error is reported by rows.Err
	}()
	values, into := make([]any, len(q.columns)), make([]any, len(q.columns))
	for i := range values {
		into[i] = &values[i]
	}
	texts, text := make([][]byte, len(values)), []byte{}
	for rows.Next() {
		if err = rows.Scan(into...); err != nil {
			return err
		}
		text = text[:0]
		for i, value := range values {
			if texts[i] = nil; value == nil {
				continue
			}
			from := len(text)
			if text, err = q.columns[i].appendQueried(text, value); err != nil {
				return fmt.Errorf("%s.%s: %w", q.rel.Table, q.rel.Columns[i].Name, err)
			}
			texts[i] = text[from:]
		}
		if err = yield(texts); err != nil {
			return err
		}
	}
	return rows.Err()
}

// errLarge ends a query whose result exceeds twice chunkBytes.
var errLarge = errors.New("snapshot chunk is larger than expected")

// collect stores the rows of a statement in found. If the rows are much larger than expected, it cancels the statement
// and keeps the rows read so far, which are at least two.
func (q *tableQuery) collect(ctx context.Context, db querier, statement string, limit int, found *chunk) (size int, err error) {
	var kept cdc.Arena
	err = q.scan(ctx, db, statement, func(texts [][]byte) error {
		row, n := kept.Row(texts)
		if found.rows, size = append(found.rows, row), size+n; size > 2*chunkBytes && len(found.rows) > 1 {
			return errLarge
		}
		return nil
	})
	if errors.Is(err, errLarge) || err == nil && len(found.rows) == limit {
		found.last, err = found.rows[len(found.rows)-1], nil
	}
	return size, err
}

// nextLimit returns the row limit for the chunk that follows one with the given limit, row count and size.
func nextLimit(limit, count, size int) int {
	return min(2*limit, maxChunkRows, max(1, chunkBytes*count/max(size, 1)))
}

// untimed returns a statement that no time limit of the server applies to.
func (s *server) untimed(query string) string {
	if s.mariadb {
		return "set statement max_statement_time = 0 for " + query
	}
	return fmt.Sprintf("select /*+ max_execution_time(%d) */%s", math.MaxInt32, strings.TrimPrefix(query, "select"))
}
