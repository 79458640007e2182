package cdcoracle

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"math"
	"path/filepath"
	"strconv"
	"strings"

	_ "modernc.org/sqlite"
)

// sqlite is a file in the node's data directory.
type sqlite struct{ db *sql.DB }

const sqliteFile = "copy.db"

func openSQLite(dir string) (sqlite, error) {
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, sqliteFile)+"?mode=ro&_pragma=busy_timeout(10000)")
	return sqlite{db}, err
}

func (s sqlite) queries() *sql.DB { return s.db }

func (sqlite) sink() (name, location string) { return "sqlite", "file: " + sqliteFile }

func (s sqlite) read(ctx context.Context, withRows func(string) bool) (map[string]*contents, error) {
	columns, err := queryText(ctx, s.db, `select t.name, c.name, c.pk from sqlite_schema t, pragma_table_info(t.name) c
		where t.type = 'table' and t.name not like 'sqlite%'`)
	if err != nil {
		return nil, err
	}
	tables := map[string]*contents{}
	for _, c := range columns {
		addColumn(tables, c[0].String, c[1].String, columnInfo{}, c[2].String != "0")
	}
	for table, c := range tables {
		if !withRows(table) {
			continue
		}
		names := c.names()
		selected := make([]string, len(names))
		for i, name := range names { // an expression also keeps the driver from parsing times
			selected[i] = fmt.Sprintf(`case typeof(%[1]s) when 'blob' then '\x' || lower(hex(%[1]s)) else %[1]s end`, quoted(`"`, name))
		}
		all, err := queryAs[any](ctx, s.db, "select "+strings.Join(selected, ", ")+" from "+quoted(`"`, table))
		if err != nil {
			return nil, err
		}
		for _, values := range all {
			r := row{}
			for i, value := range values {
				r[names[i]] = sqliteJSON(value)
			}
			c.rows = append(c.rows, r)
		}
	}
	return tables, nil
}

// sqliteJSON converts a stored value to the JSON form of its storage class.
func sqliteJSON(value any) any {
	switch v := value.(type) {
	case int64:
		return json.Number(strconv.FormatInt(v, 10))
	case float64:
		if math.IsInf(v, 0) {
			return map[bool]string{true: "Infinity", false: "-Infinity"}[v > 0]
		}
		return json.Number(strconv.FormatFloat(v, 'g', -1, 64))
	}
	return value
}
