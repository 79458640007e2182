//go:build unix

package committed

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
)

// catalog has two sources with rules, two aggregates of one topic, and a lookup that both kinds use.
const catalog = `syncable = {name = "catalog", type = "projection"}
[projection]
db = "@"
table = "catalog"
primaryKey = "id"
columns = [
  {name = "id", type = "VARCHAR(20)"}, {name = "label", type = "VARCHAR(20)"}, {name = "owner", type = "TEXT"}, {name = "owner_age", type = "INT"},
  {name = "keeper", type = "BIGINT"}, {name = "keeper_name", type = "TEXT"}, {name = "loans", type = "JSON"}, {name = "late", type = "TEXT"},
]
[[projection.source]]
topic = "@_shelf"
rules = [
  {set = [{column = "label", from = "$.label"}]},
  {when = "owned", set = [{column = "owner", from = "$.by"}, {column = "owner_age", lookup = "reader", on = "owner", select = "age"}]},
  {when = [{path = "$.by", null = true}], set = [{column = "label", value = "it's ? $1"}, {column = "owner", null = true}]},
]
[[projection.source]]
topic = "@_duty"
keyPath = "$.shelf"
onDelete = "clear"
when = [{path = "$.shift.night", equals = 1}]
rules = [{set = [{column = "keeper", from = "$.by"}, {column = "keeper_name", lookup = "reader", on = "keeper", select = "name"}]}]
[[projection.source]]
topic = "@_loan"
keyPath = "$.shelf"
[projection.source.aggregate]
column = "loans"
elementKey = "$.at"
elementKeyType = "number"
element = [{field = "by", from = "$.by"}, {field = "at", from = "$.at"}, {field = "n'", lookup = "reader", on = "by", select = "name"}]
[[projection.source]]
topic = "@_loan"
keyPath = "$.shelf"
when = [{path = "$.late", equals = true}]
aggregate = {column = "late", elementKey = "$.at", element = [{field = "at", from = "$.at"}]}
[[projection.source]]
topic = "@_reader"
lookup = {name = "reader", field = [{field = "name", from = "$.name"}, {field = "age", from = "$.age"}]}
`

type object = map[string]any

// proposed is an entity of a type of the projection catalog. Its data is nil for a deletion.
type proposed struct {
	topic, key string
	data       object
}

// library is the model of the projection catalog. It stores only the values that rules write, and which lists a row has.
type library struct {
	rows, readers map[string]object
	// children holds the loans that each list column contains.
	children map[string]map[string]object
}

func (l *library) row(id any) object {
	if l.rows[id.(string)] == nil {
		l.rows[id.(string)] = object{"id": id}
	}
	return l.rows[id.(string)]
}

func (l *library) apply(e proposed) {
	switch deleted := e.data == nil; {
	case e.topic == "reader":
		l.readers[e.key] = e.data
	case e.topic == "shelf" && deleted:
		delete(l.rows, e.key)
	case e.topic == "shelf":
		row := l.row(e.data["id"])
		if row["label"] = e.data["label"]; e.data["kind"] == "owned" {
			row["owner"] = e.data["by"]
		}
		if e.data["by"] == nil {
			row["label"], row["owner"] = "it's ? $1", nil
		}
	case e.topic == "duty" && deleted:
		delete(l.rows[e.key], "keeper")
	case e.topic == "duty":
		if shift, _ := e.data["shift"].(object); shift["night"] == json.Number("1.0") {
			l.row(e.data["shelf"])["keeper"] = e.data["by"]
		}
	default:
		for column, children := range l.children {
			if old := children[e.key]; old != nil && l.rows[old["shelf"].(string)] != nil {
				l.row(old["shelf"])[column] = true
			}
			if delete(children, e.key); !deleted && (column == "loans" || e.data["late"] == true) {
				children[e.key], l.row(e.data["shelf"])[column] = e.data, true
			}
		}
	}
}

func (l *library) lookup(key any, field string) any { return l.readers[fmt.Sprint(key)][field] }

// list returns the value of a list column in a row, or nil.
func (l *library) list(row object, column string) any {
	if row[column] == nil {
		return nil
	}
	elements := []object{}
	for _, child := range l.children[column] {
		if child["shelf"] != row["id"] {
			continue
		}
		element := object{"at": child["at"]}
		if elements = append(elements, element); column == "loans" {
			element["by"], element["n'"] = child["by"], l.lookup(child["by"], "name")
		}
	}
	slices.SortFunc(elements, func(a, b object) int {
		if column == "loans" {
			return a["at"].(int) - b["at"].(int)
		}
		return strings.Compare(fmt.Sprint(a["at"]), fmt.Sprint(b["at"]))
	})
	text, _ := json.Marshal(elements)
	return string(text)
}

// String returns the table in the format of scenario.query.
func (l *library) String() string {
	var lines []string
	for _, id := range slices.Sorted(maps.Keys(l.rows)) {
		row := l.rows[id]
		lines = append(lines, fmt.Sprintf("%v,%v,%v,%v,%v,%v,%v,%v", id, row["label"], row["owner"], l.lookup(row["owner"], "age"),
			row["keeper"], l.lookup(row["keeper"], "name"), l.list(row, "loans"), l.list(row, "late")))
	}
	return strings.ReplaceAll(strings.Join(lines, ";"), "<nil>", "NULL")
}

func randomEntity(r *rand.Rand) proposed {
	pick := func(values ...any) any { return values[r.IntN(len(values))] }
	shelf, loan := fmt.Sprint("s", r.IntN(3)), r.IntN(8)
	// Some keys are equal as numbers, or under a collation.
	reader := pick("7", "07", "a", "A", `\x41`, "0", "99999999999999999999").(string)
	var e proposed
	switch r.IntN(7) {
	case 0:
		e = proposed{"shelf", shelf, object{"id": shelf, "label": pick("Maps", 12, true, nil), "kind": pick("owned", "owned", "free"), "by": pick(reader, reader, reader, nil)}}
	case 1:
		shift := pick(object{"night": json.Number("1.0")}, object{"night": json.Number("1.0")}, object{"night": "1"}, "day", []int{1})
		e = proposed{"duty", shelf, object{"shelf": shelf, "shift": shift, "by": pick(7, 7, 0, nil)}}
	case 2, 3:
		e = proposed{"reader", reader, object{"name": pick("Ida", `');--"\é`, strings.Repeat("x", 600), nil), "age": pick(r.IntN(90), nil)}}
	default:
		e = proposed{"loan", fmt.Sprint(loan), object{"shelf": shelf, "at": r.IntN(20)*10 + loan, "by": pick(reader, reader, 7, nil), "late": pick(true, true, false, nil)}}
	}
	if r.IntN(4) == 0 {
		e.data = nil
	}
	return e
}

// projectionModel compares a projection with its model on a random history, across a failover, a restart and a rebuild.
func projectionModel(s *scenario) {
	s.post("type/@_shelf", "type = {name = 'Shelf', entityKind = 'event', discriminator = '$.kind'}")
	for _, name := range []string{"duty", "loan", "reader"} {
		s.post("type/@_"+name, "type = {name = '"+name+"'}")
	}
	s.post("syncable/@", catalog)
	model := &library{map[string]object{}, map[string]object{}, map[string]map[string]object{"loans": {}, "late": {}}}
	r := rand.New(rand.NewPCG(uint64(len(s.dialect)), uint64(len(s.servers))))
	// propose writes random commits. If they are to fail, they end with a loan that lacks a path.
	propose := func(commits int, fail bool) {
		for range commits {
			var entities []proposed
			for range 1 + r.IntN(3) {
				if e := randomEntity(r); !slices.ContainsFunc(entities, func(other proposed) bool { return other.topic == e.topic }) {
					entities = append(entities, e)
				}
			}
			if fail {
				entities = append(entities, proposed{"loan", "incomplete", object{"shelf": "s0", "at": 1}})
			}
			var texts []string
			for _, e := range entities {
				text, _ := json.Marshal(object{"typeId": "@_" + e.topic, "key": e.key, "data": e.data, "delete": e.data == nil})
				if texts = append(texts, string(text)); !fail {
					model.apply(e)
				}
			}
			s.propose(strings.Join(texts, ","))
		}
	}
	compare := func() {
		s.t.Helper()
		s.awaitStatus("syncable/@", `"caughtUp":true`)
		loans := s.byDialect("loans", "replace(replace(loans, '\": ', '\":'), ', ', ',')")
		s.expect("select id, label, owner, owner_age, keeper, keeper_name, "+loans+", late from catalog order by id", model.String())
	}
	for round := range 24 {
		if propose(5, false); round%12 == 5 {
			propose(1, true)
		}
		compare()
	}
	propose(15, false)
	s.pause()
	propose(10, false)
	compare()
	s.pause()
	propose(15, false)
	s.pause() // SIGTERM
	s.pause() // start
	propose(5, false)
	compare()
	s.pause() // other scenarios no longer compare the documents

	s.exec("insert into catalog (id) values ('stray')")
	s.call(s.t, http.StatusAccepted, "POST", s.expand("/v1/syncable/@/rebuild"), "")
	compare()

	var deletions []string
	for topic, entities := range map[string]map[string]object{"reader": model.readers, "loan": model.children["loans"]} {
		for key := range entities {
			deletions = append(deletions, fmt.Sprintf(`{"typeId": "@_%s", "key": %q, "delete": true}`, topic, key))
			model.apply(proposed{topic, key, nil})
		}
	}
	s.propose(strings.Join(deletions, ","))
	compare()
	s.expect("select 1 from catalog__loans union all select 1 from catalog__late union all select 1 from catalog__lookup_reader", "")
	s.call(s.t, http.StatusOK, "DELETE", s.expand("/v1/syncable/@"), "")
	s.expect(selectTables(s), "")
}
