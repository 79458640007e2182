package compat

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

// TestQueryResultTypes checks that queries return the column names, column types and value types of the previous release.
// Values are not recorded, so a result may become more exact.
func TestQueryResultTypes(t *testing.T) {
	t.Parallel()
	was := previous.read(t, "queries.json")
	s := openViews(t, previous, current(t), inProcess)
	compare(t, was, s.resultTypes(slices.Sorted(maps.Keys(was))))
}

//go:embed queries.sql
var queryFile string

var sqlComment = regexp.MustCompile(`(?m)^--.*$`)

func recordQueries(t *testing.T, r release) {
	var queries []string
	for text := range strings.SplitSeq(sqlComment.ReplaceAllString(queryFile, ""), ";") {
		if words := strings.Fields(text); len(words) > 0 {
			queries = append(queries, strings.Join(words, " "))
		}
	}
	s := openViews(t, r, r.binary(t), r.binary(t))
	saveJSON(t, r.path("queries.json"), s.resultTypes(queries))
}

// queryParameters has a value of each type. Queries refer to them by name.
var queryParameters = map[string]any{
	"integer":   3,
	"real":      0.25,
	"text":      "a",
	"boolean":   true,
	"decimal":   client.Decimal("1.10"),
	"timestamp": time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC),
	"json":      json.RawMessage(`{"a":1}`),
}

// resultTypes runs each query, and describes the columns of its result.
func (s *session) resultTypes(queries []string) map[string][]string {
	c := dial(s.t, s.p.grpc)
	all := map[string][]string{}
	for _, sql := range queries {
		named := maps.Clone(queryParameters)
		maps.DeleteFunc(named, func(name string, _ any) bool { return !strings.Contains(sql, ":"+name) })
		result, err := c.Query(s.t.Context(), client.Query{SQL: sql, Named: named})
		if err != nil {
			s.t.Errorf("%s: %v", sql, err)
			continue
		}
		for i, column := range result.Columns {
			description := fmt.Sprintf("%s [%s]:", column.Name, column.Type)
			for _, row := range result.Rows {
				description += " " + valueType(row[i])
			}
			all[sql] = append(all[sql], description)
		}
	}
	return all
}

func valueType(value any) string {
	switch value.(type) {
	case nil:
		return "null"
	case json.RawMessage: // the name of this type depends on the Go version
		return "json"
	}
	return fmt.Sprintf("%T", value)
}
