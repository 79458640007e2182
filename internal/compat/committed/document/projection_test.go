package document

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const sampleProjection = `syncable = {type = "projection", checkpointEvery = 10, checkpointMaxAge = "1s"}
[projection]
db = "db"
table = "catalog"
primaryKey = "id"
columns = [{name = "id", type = "TEXT"}, {name = "owner", type = "INT"}, {name = "name", type = "TEXT"}, {name = "loans", type = "JSONB"}]
[[projection.source]]
topic = "shelf"
onDelete = "clear"
rules = [{when = [{path = "$.kind", equals = 1}], set = [{column = "owner", from = "$.owner"}, {column = "name", lookup = "reader", on = "owner", select = "name"}]}]
[[projection.source]]
topic = "loan"
keyPath = "$.shelf"
aggregate = {column = "loans", elementKey = "$.n", element = [{field = "who", from = "$.who"}, {field = "name", lookup = "reader", on = "who", select = "name"}]}
[[projection.source]]
topic = "reader"
lookup = {name = "reader", field = [{field = "name", from = "$.name"}]}
`

func editedProjection(old, new string) (*Document, error) {
	return Parse(KindSyncable, []byte(strings.Replace(sampleProjection, old, new, 1)), false)
}

func TestInvalidProjections(t *testing.T) {
	const unreleased = " is not supported"
	for _, c := range [][3]string{
		{`"projection"`, `"sql-projection"`, "projection cannot be used"},
		{"[projection]", "[sql-projection]\n[projection]", "sql-projection cannot be used"},
		{`db = "db"`, "db = 'db'\nindexes = []", "projection.indexes is an unknown key"},
		{`from = "$.who"`, `from = "$.who", form = 1`, "element[0].form is an unknown key"},
		{`db = "db"`, "db = 'db'\nrules = []", "projection.rules cannot be combined"},
		{`"JSONB"`, `"INT) x (INT"`, "columns[3].type"},
		{`"JSONB"`, `"INT, x INT"`, "columns[3].type"},
		{`{name = "owner"`, `{name = "ID"`, "columns[1].name"},
		{`primaryKey = "id"`, ``, "primaryKey is missing"},
		{`primaryKey = "id"`, `primaryKey = ["id", "ID"]`, "twice"},
		{`primaryKey = "id"`, `primaryKey = "name"`, "part of primaryKey"},
		{`column = "loans"`, `column = "name"`, "projection.source[0] already writes"},
		{`"$.shelf"`, `["$.a", "$.b"]`, "keyPath has 2 paths"},
		{`"$.n"`, `"$.n[*]"`, "elementKey is"},
		{`"clear"`, `"delete-rows"`, `onDelete is "delete-rows"`},
		{`topic = "reader"`, "topic = 'reader'\nrules = []", "lookup cannot be combined with rules"},
		{`equals = 1`, `null = false`, "null is false"},
		{`equals = 1`, `equals = [1]`, "equals must be a string"},
		{`equals = 1`, `equals = nan`, "equals must be a string"},
		{`, equals = 1`, ``, "equals or null is missing"},
		{`{column = "name", lookup`, `{column = "owner", lookup`, "the rule already sets"},
		{`from = "$.owner"`, `null = true`, "sets with from or value"},
		{`"INT"`, `"UUID"`, "integer or text type"},
		{`on = "who"`, `on = "name"`, "element[1].on"},
		{`select = "name"`, `select = "Name"`, "not a field of lookup reader"},
		{`{name = "reader"`, `{name = "other"`, "no source has a lookup"},
		{`{name = "reader"`, `{name = "a-b"`, "lookup.name"},
		{`db = "db"`, "db = 'db'\nstage = []", "projection.stage" + unreleased},
		{`topic = "loan"`, `from = "loan"`, "source[1].from" + unreleased},
		{`topic = "loan"`, "topic = 'loan'\nFOREACH = '$'", "FOREACH" + unreleased},
		{`equals = 1`, `greaterThan = 1`, "greaterThan" + unreleased},
		{`from = "$.owner"`, `expr = "1"`, "set[0].expr" + unreleased},
		{`column = "loans"`, `scalar = []`, "aggregate.scalar" + unreleased},
	} {
		if _, err := editedProjection(c[0], c[1]); errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("with %q: got %v, want %q", c[1], err, c[2])
		}
	}
}

func TestProjectionSchema(t *testing.T) {
	was, err := Parse(KindSyncable, []byte(strings.ReplaceAll(sampleProjection, "projection", "sql-projection")), false)
	if err != nil || len(was.Warnings) > 0 {
		t.Fatalf("got %+v, %v", was, err)
	}
	for _, c := range []struct {
		old, new string
		same     bool
	}{
		{"equals = 1", "equals = 'a'", true}, {"$.owner", "$.by", true}, {"clear", "ignore", true},
		{"$.who", "$.by", false}, {"$.name", "$.title", false}, {`"$.n"`, `"$.n", elementKeyType = "number"`, false},
		{`lookup = "reader", on = "owner", select = "name"`, "value = 1", false},
	} {
		if now, err := editedProjection(c.old, c.new); err != nil || now.Table.SameSchema(was.Table) != c.same {
			t.Errorf("with %q: got %v, want the same schema: %t", c.new, err, c.same)
		}
	}
}

func TestHelperName(t *testing.T) {
	table := &Table{Name: "app." + strings.Repeat("a", 39) + "é"}
	if got := table.HelperName("1234567"); got != table.Name+"__1234567" {
		t.Errorf("a name of 50 bytes became %s", got)
	}
	if got := table.HelperName("12345678"); got != "app."+strings.Repeat("a", 39)+"_bea5ceae6" {
		t.Errorf("a name of 51 bytes became %s", got)
	}
}

func TestLiteralsKeepTheirDigits(t *testing.T) {
	for text, want := range map[string]string{
		"9007199254740993": "9007199254740993", "18446744073709551615": "18446744073709551615u", "1.5": "1.5e+00", "1.50": `"1.50"`, `"\""`: `"\""`,
	} {
		values, err := decode([]byte(`{"value": `+text+`}`), true)
		if _, got := new(reader).newSection("", values).literal("value"); err != nil || got != want {
			t.Errorf("%s became %s, %v; want %s", text, got, err, want)
		}
	}
}
