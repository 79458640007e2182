// Package pagila loads Pagila into Gesta and PostgreSQL, and has the reports that the benchmarks run on it. Pagila is a
// sample database by Devrim Gündüz and contributors: https://github.com/devrimgunduz/pagila.
package pagila

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/client"
)

// usedColumns lists the columns that the reports use. Those without a type are integers. The first is the primary key,
// except in the tables that link two others.
var usedColumns = map[string]string{
	"actor":         "actor_id, first_name text, last_name text",
	"address":       "address_id, city_id",
	"category":      "category_id, name text",
	"city":          "city_id, country_id",
	"country":       "country_id, country text",
	"customer":      "customer_id, store_id, address_id, first_name text, last_name text",
	"film":          "film_id, title text, rating text, length, rental_rate decimal, replacement_cost decimal",
	"film_actor":    "actor_id, film_id",
	"film_category": "film_id, category_id",
	"inventory":     "inventory_id, film_id, store_id",
	"payment":       "payment_id, customer_id, staff_id, rental_id, amount decimal, payment_date timestamp",
	"rental":        "rental_id, inventory_id, customer_id, staff_id, rental_date timestamp, return_date timestamp",
}

// IsJoined reports whether the reports join on a column. Those columns always have an index.
func IsJoined(column string) bool {
	return strings.HasSuffix(column, "_id") && column != "store_id" && column != "staff_id"
}

// Table is a table with its rows.
type Table struct {
	name           string
	columns, types []string
	rows           [][]string // in the text format of COPY
}

const copyNull = `\N`

var copyStart = regexp.MustCompile(`^COPY public\.(\w+?)(?:_p\d+_\d+)? \((.*)\) FROM stdin;$`)

// Read reads the COPY statements of a dump, which may be compressed. It merges the partitions of a table.
func Read(path string) (map[string]*Table, error) {
	dump, err := readDump(path)
	if err != nil {
		return nil, err
	}
	tables := map[string]*Table{}
	for name, list := range usedColumns {
		t := &Table{name: name}
		for column := range strings.SplitSeq(list, ", ") {
			words := strings.Fields(column + " integer")
			t.columns = append(t.columns, words[0])
			t.types = append(t.types, words[1])
		}
		tables[name] = t
	}
	var t *Table
	var header []string
	for line := range strings.SplitSeq(string(dump), "\n") {
		switch m := copyStart.FindStringSubmatch(line); {
		case m != nil:
			t = tables[m[1]]
			header = strings.Split(m[2], ", ")
		case line == `\.`:
			t = nil
		case t != nil:
			if err := t.addRow(header, strings.Split(line, "\t")); err != nil {
				return nil, fmt.Errorf("%s: %w", path, err)
			}
		}
	}
	for name, t := range tables {
		if len(t.rows) == 0 {
			return nil, fmt.Errorf("%s has no COPY statement for the table %s; use pagila-data.sql", path, name)
		}
	}
	return tables, nil
}

func readDump(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if !strings.HasSuffix(path, ".gz") {
		return io.ReadAll(file)
	}
	plain, err := gzip.NewReader(file)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(plain)
}

func (t *Table) addRow(header, fields []string) error {
	row := make([]string, len(t.columns))
	for i, column := range t.columns {
		at := slices.Index(header, column)
		if at < 0 || at >= len(fields) {
			return fmt.Errorf("a row of %s has no column %s", t.name, column)
		}
		row[i] = fields[at]
		if t.types[i] == "timestamp" && row[i] != copyNull {
			parsed, err := time.Parse("2006-01-02 15:04:05-07", row[i])
			if err != nil {
				return err
			}
			row[i] = parsed.UTC().Format(time.RFC3339Nano)
		}
	}
	t.rows = append(t.rows, row)
	return nil
}

func (t *Table) isLink() bool { return t.columns[0] != t.name+"_id" }

func (t *Table) event(row []string) client.Append {
	key := row[0]
	if t.isLink() {
		key += "-" + row[1]
	}
	fields := map[string]string{}
	for n, value := range row {
		if value != copyNull {
			fields[t.columns[n]] = value
		}
	}
	data, _ := json.Marshal(fields) // cannot fail
	return client.Append{Topic: t.name, Key: key, Events: []client.Event{{Type: "Saved", Data: data}}}
}

// LoadView stores the table as a topic and a view, with an index on each column that isIndexed accepts.
func (t *Table) LoadView(ctx context.Context, c *client.Client, isIndexed func(column string) bool) error {
	for rows := range slices.Chunk(t.rows, 250) {
		var commit []client.Append
		for _, row := range rows {
			commit = append(commit, t.event(row))
		}
		if _, err := c.Commit(ctx, commit); err != nil {
			return err
		}
	}
	var columns, indexes []string
	for i, column := range t.columns {
		columns = append(columns, fmt.Sprintf("%s: {value: data.%[1]s, type: %s}", column, t.types[i]))
		if isIndexed(column) {
			indexes = append(indexes, "["+column+"]")
		}
	}
	view := fmt.Appendf(nil, "{kind: view, name: %s, topic: %[1]s, columns: {%s}, indexes: [%s]}",
		t.name, strings.Join(columns, ", "), strings.Join(indexes, ", "))
	if _, _, err := c.Apply(ctx, []client.Declarations{{Text: view}}); err != nil {
		return err
	}
	_, err := c.Query(ctx, client.Query{SQL: "select count(*) from " + t.name}) // waits for the build
	return err
}

// LoadPostgres creates the table, with an index on each column that the reports join.
func (t *Table) LoadPostgres(ctx context.Context, conn *pgx.Conn) error {
	var columns, indexes []string
	for i, column := range t.columns {
		columns = append(columns, column+" "+t.types[i])
		if i == 0 && !t.isLink() {
			columns[i] += " primary key"
		} else if IsJoined(column) {
			indexes = append(indexes, fmt.Sprintf("create index on %s (%s)", t.name, column))
		}
	}
	ddl := fmt.Sprintf("create table %s (%s); %s", t.name, strings.Join(columns, ", "), strings.Join(indexes, ";"))
	if _, err := conn.Exec(ctx, ddl); err != nil {
		return err
	}
	var data strings.Builder
	for _, row := range t.rows {
		data.WriteString(strings.Join(row, "\t") + "\n")
	}
	if _, err := conn.PgConn().CopyFrom(ctx, strings.NewReader(data.String()), "copy "+t.name+" from stdin"); err != nil {
		return err
	}
	_, err := conn.Exec(ctx, "vacuum analyze "+t.name)
	return err
}
