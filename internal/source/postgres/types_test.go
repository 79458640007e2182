package postgres

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// typeCase is a row of the type mapping table: PostgreSQL's text and the expected JSON.
type typeCase struct{ typ, text, json string }

var inQuotes = regexp.MustCompile("`([^`]*)`")

// referencePage returns the text of the reference page.
func referencePage(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/reference/postgres-source.md")
	must(t, err)
	return string(text)
}

// sqlBlocks returns the SQL code blocks in a part of the page.
func sqlBlocks(part string) (blocks []string) {
	for _, behind := range strings.Split(part, "```sql\n")[1:] {
		block, _, _ := strings.Cut(behind, "```")
		blocks = append(blocks, block)
	}
	return blocks
}

// documentedTypes returns the SQL that creates the page's custom types, and its type mapping table.
func documentedTypes(t *testing.T) (made string, all []typeCase) {
	t.Helper()
	_, section, _ := strings.Cut(referencePage(t), "## Types")
	section, _, _ = strings.Cut(section, "\n## ")
	var types []string
	for line := range strings.Lines(section) {
		cells := strings.Split(line, " | ")
		if len(cells) != 3 || cells[0] == "| type" {
			continue
		}
		first := cells[0]
		if _, behind, explained := strings.Cut(first, ": "); explained {
			first = behind
		}
		if names := inQuotes.FindAllStringSubmatch(first, -1); names != nil {
			types = nil
			for _, name := range names {
				types = append(types, name[1])
			}
		}
		for _, typ := range types {
			all = append(all, typeCase{typ, inQuotes.FindStringSubmatch(cells[1])[1], inQuotes.FindStringSubmatch(cells[2])[1]})
		}
	}
	return sqlBlocks(section)[0], all
}

// A row with one column per documented type is snapshotted and then updated. Both events must match the documentation.
func TestDocumentedTypes(t *testing.T) {
	url, sql := database(t)
	made, all := documentedTypes(t)
	if len(all) < 50 {
		t.Fatalf("the page has %d values only", len(all))
	}
	columns, values, list := "id integer primary key", "1", "id"
	for i, v := range all {
		columns += fmt.Sprintf(", c%d %s", i, v.typ)
		values += ", " + literal(v.text)
		list += fmt.Sprint(", c", i)
	}
	run(t, sql, made+"; create table typed("+columns+"); insert into typed values ("+values+")")
	j := newFakeLog(t, settings{url: url, tables: []tableName{{"public", "typed"}}})
	j.connector.translate = translatorOf(sourceOf("shop", "typed"))
	must(t, j.open())
	run(t, sql, "insert into typed select 2, "+strings.TrimPrefix(list, "id, ")+" from typed")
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
}

// For every type on the server, an undocumented type becomes a string and an array becomes a list of its element type.
func TestUndocumentedTypes(t *testing.T) {
	_, sql := database(t)
	_, all := documentedTypes(t)
	named := map[string]bool{}
	for _, v := range all {
		named[run(t, sql, "select to_regtype("+literal(v.typ)+")::oid")[0][0]] = true
	}
	for _, row := range run(t, sql, `select oid, typname, case typinput when 'array_in'::regproc then typelem else 0 end
		from pg_type t where typtype not in ('p', 'c', 'd') and typnamespace = 'pg_catalog'::regnamespace
		and not exists(select from pg_type e where e.oid = t.typelem and e.typtype = 'c')`) {
		oid, element := parseNumber(row[0]), parseNumber(row[2])
		switch c := codecOf(&Column{Type: oid}); {
		case element != 0 && (c.form != asList || c.element != forms[element]):
			t.Errorf("%s is not a list of its elements", row[1])
		case element == 0 && c.form != asText && !named[row[0]]:
			t.Errorf("%s is not a string, and the page does not document it", row[1])
		}
	}
}
