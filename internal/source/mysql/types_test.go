package mysql

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

// typeCase is a row of the type mapping table: the inserted value and the expected JSON.
type typeCase struct{ typ, text, json string }

var inQuotes = regexp.MustCompile("`([^`]*)`")

// documentedTypes returns the reference page's type mapping table, without the types of the other product.
func documentedTypes(t *testing.T, kind string) (all []typeCase) {
	t.Helper()
	text, err := os.ReadFile("../../../docs/reference/mysql-source.md")
	must(t, err)
	_, section, _ := strings.Cut(string(text), "## Types")
	others := map[string]string{kindMySQL: "| MariaDB's ", kindMariaDB: "| MySQL's "}[kind]
	var types []string
	skipped := false
	for line := range strings.Lines(section) {
		cells := strings.Split(line, " | ")
		if !strings.HasPrefix(line, "| | ") {
			skipped = strings.HasPrefix(line, others)
		}
		if len(cells) != 3 || cells[0] == "| type" || skipped {
			continue
		}
		if names := inQuotes.FindAllStringSubmatch(cells[0], -1); names != nil {
			types = nil
			for _, name := range names {
				types = append(types, name[1])
			}
		}
		for _, typ := range types {
			all = append(all, typeCase{typ, inQuotes.FindStringSubmatch(cells[1])[1], inQuotes.FindStringSubmatch(cells[2])[1]})
		}
	}
	return all
}

// A row with one column per documented type is snapshotted and then inserted again. Both events must match the
// documentation.
func TestDocumentedTypes(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		all := documentedTypes(t, d.kind)
		if len(all) < 40 {
			t.Fatalf("the page has %d values only", len(all))
		}
		columns, values, list := "id int primary key", "1", ""
		for i, v := range all {
			columns += fmt.Sprintf(", c%d %s", i, v.typ)
			value := "'" + v.text + "'"
			if strings.HasPrefix(v.text, "0x") || strings.HasPrefix(v.typ, "bit") || strings.HasPrefix(v.text, "point(") || v.typ == "year" {
				value = v.text
			}
			values, list = values+", "+value, list+fmt.Sprint(", c", i)
		}
		d.run("create table typed("+columns+")", "insert into typed values ("+values+")")
		j := d.newLog("typed")
		j.connector.translate = translatorOf(&resource.Source{Topic: "shop", MySQL: &resource.MySQLSource{Tables: []string{"typed"}}}, d.name)
		must(t, j.open())
		d.run("insert into typed select 2" + list + " from typed")
		for seen := map[string]bool{}; len(seen) < 2; {
			b, err := j.next()
			must(t, err)
			j.write(b)
			for _, e := range b.Events {
				seen[e.Key] = true
				var data struct{ After map[string]json.RawMessage }
				must(t, json.Unmarshal(e.Data, &data))
				for i, v := range all {
					if got := string(data.After[fmt.Sprint("c", i)]); got != v.json {
						t.Errorf("%s: %s %s becomes %s; the page says %s", e.Type, v.typ, v.text, got, v.json)
					}
				}
			}
		}
	})
}
