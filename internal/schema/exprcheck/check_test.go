package exprcheck

import (
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

const (
	order = "{by: string, net: decimal, tax: decimal, at: date-time, n: integer, ratio: number, big: int64, paid: boolean, " +
		"status: open/closed, note~: string|null, extra: any, prices: {_: decimal}, loose: {a: string, _: any}, " +
		"items: [{sku: string, price: decimal, count: integer}], address: {city: string}, mixed: string|integer}"
	shop = "state 1: " + order + ", Saved: " + order + ", Closed: {reason: string, n: string}"
)

func TestPathsMustExist(t *testing.T) {
	c := deployment{candidate: shop}.catalog(t)
	expect(t, c, "",
		`value [data.by, data.reason, data["address"].city, data.items[0].sku, data.extra.a.b, data.prices.eur, data[key].x]`,
		`value data.items.filter(i, i.count > 0).map(data, data.sku)`,
		`value data.items.map(i, {"a": i}).map(x, x.a.sku)`,
		`value (data.items + data.items)[data.n].sku`,
		`value type == "Closed" ? data.reason : data.by`,
		`value type == "gesta.deleted" ? data.anything : metadata.actor`,
		`value "eur" in data.prices && "by" in data && data.prices.all(k, k.startsWith("e"))`,
		`states split: state.items, columns: {a: item.sku, b: index, c: state.by}, delete: item.count == 0`,
		`yaml kind: view, topic: undeclared, columns: {a: data.nope}`)
	expect(t, c, UnknownField,
		`value data.nope`, `value has(data.nope)`, `value "nope" in data`, `value data["address"]["town"]`,
		`value data.items[0].nope`, `value data.items[data.n].nope`, `value data.by.first`, `value data.prices.eur.cents`,
		`value data.items.filter(i, i.count > 0).exists(j, j.nope)`, `value (data.paid ? data.address : data.items[0]).nope`,
		`value type == "Closed" ? data.by : data.reason`, `value data.by == "" && type in ["Closed"]`,
		`view types: [Closed], columns: {a: data.by}`, `view where: 'type.startsWith("Cl")', columns: {a: data.by}`,
		`view delete: 'type == "Closed"', columns: {a: data.reason}`,
		`view columns: {a: {type: text}}, rules: [{types: [Closed], create: true}, {set: {a: data.reason}}]`,
		`sql statements: {Closed: {sql: x}, '*': {sql: $1, args: [data.reason]}}`,
		`states split: state.items, columns: {a: item.nope}`)
	expect(t, c, UnknownField+"?", `value data.loose.b`, `yaml kind: subscription, topic: '*', where: data.nope`)
	expect(t, c, UnknownEvent, `sub types: [Savd]`, `value type != "Savd"`, `sql statements: {Savd: {sql: x}}`)
}

// Each placeholder is misspelled in turn, and the finding must name its field.
func TestEveryExpressionIsChecked(t *testing.T) {
	c := deployment{candidate: shop}.catalog(t)
	const table = "table: a, split: data.§items, upsert: {a: data.§by, b: {value: item.§sku, type: text}}, " +
		"columns: {c: item.§count, d: {value: state.§net, type: numeric}}, delete: data.§paid"
	for _, text := range []string{
		`view where: data.§paid, split: data.§items, delete: item.§count == 0, columns: {a: item.§sku, b: {value: data.§by, type: text}}`,
		`view columns: {a: {type: text}}, rules: [{where: data.§paid, create: true, set: {a: data.§by}}]`,
		`unique where: state.§paid, value: state.§by`,
		`owners key, data.§by`,
		`derived split: data.§items, where: item.§count > 0, key: item.§sku, type: 'a{data.§by}{item.§sku}', data: data.§address`,
		`sub with_state: true, where: data.§paid, to: {postgres: {url: 'postgres://db/a', ` + table + `}}`,
		`sub with_state: true, to: {mysql: {url: 'mysql://u@db/a', ` + table + `}}`,
		`sub with_state: true, to: {sqlite: {file: a.db, ` + table + `}}`,
		`table columns: data.§address`,
		`sql statements: {Saved: [{sql: x}, {sql: $1, when: data.§paid, args: [data.§by]}], '*': {sql: $1, args: [data.§reason]}}`,
		`sub to: {redis: {url: 'redis://r', prefix: p, key: data.§by, columns: {a: data.§net}, delete: data.§paid}}`,
		`sub to: {kafka: {brokers: ['k:1'], topic: 'a.{data.§by}', key: data.§by, data: data.§items, timestamp: data.§at}}`,
		`sub to: {http: {url: 'http://h', body: data.§items}}`,
		`sub types: [Saved], to: {entity: {kind: '{data.§by}', key: data.§by, command: '{data.§by}', data: data.§address}}`,
		`schema type: Saved, versions: {0: {json: {}}, 1: {json: {}, migrate: {set: {a: data.§by}}}}`,
	} {
		parts := strings.Split(text, "§")
		expect(t, c, "", strings.Join(parts, ""))
		for i := 1; i < len(parts); i++ {
			d := parse(t, strings.Join(parts[:i], "")+"wrong"+strings.Join(parts[i:], ""))
			findings := c.Check(d)
			d.Expressions(func(field string, x resource.Expression) {
				isReported := func(f Finding) bool { return f.Type == UnknownField && strings.HasPrefix(field, f.Field) }
				if strings.Contains(string(x), "wrong") && !slices.ContainsFunc(findings, isReported) {
					t.Errorf("%s: got %v, want a finding for %s", d.Spec, findings, field)
				}
			})
		}
	}
}

func TestEveryEventVersionIsCovered(t *testing.T) {
	const first, both = "Saved 0: {by: string, m: {_: string}}", "Saved 0: {by: string, m: {_: string}}, Saved 1: {author: string}"
	c := deployment{running: first, candidate: both}.catalog(t)
	expect(t, c, VersionNotCovered+"!", `owners data.by`, `owners key, data.by`, `owners data.m.user`)
	expect(t, c, VersionNotCovered, `owners data.author`, `value data.by`, `value has(data.by) ? data.by : ""`,
		`sub where: has(data.author)`, `value [schema_version, data.by]`)
	expect(t, c, "", `owners data.by, data.author`, `value has(data.by) ? data.by : data.author`,
		`value schema_version == 0 ? data.by : data.author`, `value schema_version == 0 ? null : data.author`,
		`value has(data.author) && schema_version % 2 == 1`, `view where: schema_version >= 1, columns: {a: data.author}`,
		`view columns: {a: {type: text}}, rules: [{where: schema_version == 0, create: true}, {set: {a: data.author}}]`)
	expect(t, c, UnknownField, `value schema_version == 1 ? data.by : data.author`)

	// A gap that the running build has too is no loss, and an earlier test does not cover a later version.
	c = deployment{running: both, candidate: both + ", Saved 2: {writer: string}"}.catalog(t)
	expect(t, c, VersionNotCovered, `owners data.by`, `value schema_version == 0 ? data.by : data.author`)
	expect(t, c, VersionNotCovered+"!", `owners data.by, data.author`)

	c = deployment{recorded: both, candidate: first}.catalog(t)
	expect(t, c, VersionNotCovered, `value data.by`)
	expect(t, c.OfCandidate(), "", `value data.by`)
	expect(t, deployment{candidate: first + ", Saved 1: any, Saved 2: null"}.catalog(t), "", `owners data.by`)
}

func TestChangesWithinAnEventVersion(t *testing.T) {
	const narrow, wide = "Saved: {a: string}", "Saved: {a: string, by~: string}"
	for d, want := range map[deployment]string{
		{running: narrow, candidate: wide}:                                "",
		{running: narrow, candidate: wide, isOld: true}:                   "",
		{running: wide, recorded: wide, candidate: narrow}:                "",
		{running: wide, candidate: narrow, isOld: true}:                   VersionNotCovered + "!",
		{running: wide, candidate: "Saved: {a: string, author~: string}"}: VersionNotCovered + "!",
		{running: "Saved: null", candidate: narrow, isOld: true}:          UnknownField,
	} {
		expect(t, d.catalog(t), want, `owners data.by`)
	}
}

func TestEveryStateVersionIsCovered(t *testing.T) {
	const v1, v2 = "state 1: {user: {email~: string}}, Saved: {}", "state 2: {user: {login~: string}}, Saved: {}"
	const old = `unique where: has(state.user) && has(state.user.email), value: state.user.email`
	const both = `unique value: 'has(state.user.email) ? state.user.email : state.user.login'`
	c := deployment{running: v1, candidate: v2}.catalog(t)
	expect(t, c, VersionNotCovered+"!", old)
	expect(t, c, VersionNotCovered, `unique value: state.user.login`, `states columns: {a: state.user.email}`,
		`sub with_state: true, to: {http: {url: 'http://h', body: state.user.email}}`)
	expect(t, c, "", both, `states state_version: 2, columns: {a: state.user.login}`)
	expect(t, c, StateVersionReplaced, `states state_version: 1, columns: {a: state.user.email}`,
		`sub with_state: true, state_version: 1`)

	c = deployment{recorded: v1, candidate: v2}.catalog(t)
	expect(t, c, VersionNotCovered, old)
	expect(t, c, "", both, `unique value: state.user.login`)
	expect(t, deployment{running: v2}.catalog(t), UnknownField, old)
	expect(t, deployment{running: "state 1: null", candidate: v2}.catalog(t), UnknownField+"?", old)
	expect(t, deployment{running: v1, candidate: v1, isOld: true}.catalog(t), "", `states state_version: 2, columns: {a: state.b}`)

	c = deployment{running: v1, candidate: "state 2: {email: string}"}.catalog(t)
	expect(t, c, "", `unique value: 'has(state.user) ? state.user.email : state.email'`)
}

func TestMigrations(t *testing.T) {
	d := deployment{
		running: "Saved 0: {by: string, text: string}", candidate: "Saved 1: {author: string, body: string, note~: string}",
		schema: "aliases: [Stored], versions: {0: {json: {}}, 1: {json: {}, migrate: {set: {author: data.by}, drop: [by]}}}",
	}
	c := d.catalog(t)
	expect(t, c, "", `value [data.author, data.note]`, `owners data.author`, `owners data.by, data.author`,
		`view types: [Stored], columns: {a: data.author}`)
	expect(t, c, "", `value has(data.by) ? data.by : data.author`)
	expect(t, c, VersionNotCovered, `value data.by`, `value data.body`, `sub schema: stored, where: has(data.author)`,
		`derived schema: stored, key: data.author`)
	expect(t, c, VersionNotCovered+"!", `owners data.by`)
}

// Without a build, a topic may have events that no schema describes.
func TestSchemasAlone(t *testing.T) {
	c := deployment{schema: "versions: {0: {json: {type: object, additionalProperties: false, properties: {a: {}}}}}"}.catalog(t)
	expect(t, c, "", `value data.a`, `view types: [Other], columns: {a: data.b}`)
	expect(t, c, UnknownField+"?", `value data.b`)
	expect(t, c, UnknownField, `view types: [Saved], columns: {a: data.b}`)
}

func TestTypesMustFit(t *testing.T) {
	c := deployment{candidate: "state: " + order + ", Saved: " + order}.catalog(t)
	rule := func(columnType, x string) string {
		return "view columns: {a: {type: " + columnType + "}}, rules: [{create: true, set: {a: '" + x + "'}}]"
	}
	expect(t, c, "",
		`value double(data.net) + double(data.tax)`, `value data.net + " EUR" + data.tax`, `value data.by < "m"`,
		`value timestamp(data.at) + duration("1h") < recorded`, `value data.note == null || data.status in ["open", "closed"]`,
		`value sum(data.items.map(i, double(i.price) * i.count))`, `value data.mixed == 1`, `value -data.n`,
		`value (has(data.status) ? data.status : "none") == "none"`,
		rule("decimal", "row.a + data.net"), rule("decimal", "data.net - data.tax"), rule("decimal", "data.by"),
		rule("decimal", "-double(data.net)"), rule("integer", "row.a + data.n"), rule("integer", "data.net * 100"),
		rule("integer", "data.big"), rule("boolean", "data.net > 5"), rule("text", "data.net"), rule("timestamp", "data.at"),
		`owners data.n, 'data.items.map(i, i.sku)'`, `table columns: {a: {value: data.items, type: 'int[]'}}`)
	expect(t, c, OperandType,
		`value data.net + data.tax`, `value data.net > data.tax`, `value data.net > "100"`, `value data.net > 100`,
		`value data.at < "2026-01-01T00:00:00Z"`, `value data.at < recorded`, `value data.n == "1"`, `value data.big in [1, 2]`,
		`value sum(data.items.map(i, i.price))`, `value data.n.lower()`, `value !data.status`, `value data.at.getFullYear()`,
		`value data.at + duration("1h")`, `value data.prices[key] + data.items[0].price`,
		rule("decimal", "data.net + data.tax"), rule("decimal", "data.by + data.by"), rule("decimal", "-data.net"),
		rule("timestamp", "row.a < data.at ? data.at : row.a"))
	expect(t, c, ColumnType,
		rule("integer", "data.net"), rule("integer", "data.ratio"), rule("integer", "row.a + data.net"), rule("integer", "data.by"),
		rule("boolean", "data.n"), rule("timestamp", "data.n"), rule("decimal", "data.status"), rule("real", "data.items"),
		`table columns: {a: {value: data.at, type: 'NUMERIC(5,2)'}}`)
	expect(t, c, ResultType, `unique where: state.status, value: key`, `unique value: '[key, state.address]'`,
		`owners data.address`, `owners data.items`, `view split: data.by`, `table columns: data.by`)
	expect(t, c, UnknownValue, `value data.status == "opened"`, `value "x" != data.status`, `value data.status in ["open", "x"]`)
	expect(t, c, UntypedColumn+"?", `view columns: {a: data.net}`, `states columns: {a: state.at}`, `table columns: {a: data.big}`)
}

func TestConstrainedFieldsKeepTheirTypes(t *testing.T) {
	change := func(from, to string) *Catalog {
		return deployment{running: "state 1: {" + from + "}, Saved: {}", candidate: "state 2: {" + to + "}, Saved: {}"}.catalog(t)
	}
	c := change("a: integer", "a: string")
	expect(t, c, FieldRetyped, `unique value: state.a`, `unique value: '[key, state.a]'`, `states columns: {a: state.a}`,
		`sub with_state: true, to: {sqlite: {file: a.db, table: a, upsert: {id: key}, columns: state}}`)
	expect(t, c, "", `unique value: int(state.a)`, `states columns: {a: {value: state.a, type: text}}`)
	expect(t, deployment{recorded: "state 1: {a: integer}", candidate: "state 2: {a: string}"}.catalog(t), FieldRetyped,
		`unique value: state.a`)
	expect(t, change("a: integer, b: any", "a: number, b: uuid"), "", `unique value: state.a`, `unique value: state.b`)

	c = change("a: string, b: string", "a: string|null, b~: string")
	expect(t, c, FieldRetyped, `unique value: state.a.lower()`, `unique value: state.b`)
	expect(t, c, "", `unique value: state.a`, `unique where: state.a != null && has(state.b), value: state.a + state.b`)

	c = change("a: on/off", "a: active/off")
	expect(t, c, UnknownValue, `unique where: state.a == "on", value: key`, `unique where: state.a == "active", value: key`)
	expect(t, c, "", `unique where: 'state.a in ["on", "active"]', value: key`, `unique where: state.a != "off", value: key`)
	expect(t, change("a: on/off", "a: on/off/held"), "", `unique where: state.a != "held", value: key`)
}

func TestRemediesCanBeCopied(t *testing.T) {
	c := deployment{candidate: "Saved 0: {by: string, net: decimal}, Saved 1: {author: string, net: decimal}"}.catalog(t)
	for text, remedy := range map[string]string{
		`value data.by`:             `value has(data.by) ? data.by : data.author`,
		`value data.author`:         `value schema_version == 0 ? null : data.author`,
		`owners data.by`:            `owners data.by, data.author`,
		`value data.net + data.net`: `value double(data.net) + double(data.net)`,
	} {
		_, want, _ := strings.Cut(remedy, " ")
		if got := c.Check(parse(t, text)); len(got) != 1 || !strings.Contains(got[0].Remedy, want) {
			t.Errorf("%s: got %v, want one finding that suggests %s", text, got, want)
		}
		expect(t, c, "", remedy)
	}
}

func TestRemediesDoNotMislead(t *testing.T) {
	c := deployment{running: "Saved: {by: string}", candidate: "Saved: {author: string, _gesta_zones: any}"}.catalog(t)
	for text, unwanted := range map[string]string{`owners data.by`: "schema_version", `value data.nothing`: "_gesta_"} {
		if got := c.Check(parse(t, text)); len(got) != 1 || strings.Contains(got[0].Remedy, unwanted) {
			t.Errorf("%s: got %v, want one finding that does not suggest %s", text, got, unwanted)
		}
	}
}

func TestIgnores(t *testing.T) {
	for text, want := range map[string]bool{
		`view types: [Saved]`: true, `view where: type == "Saved"`: true, `view rules: [{types: [Saved], create: true}]`: true,
		`derived types: [Saved]`: true, `sql statements: {Saved: {sql: x}}`: true,
		`view where: data.a`: false, `view rules: [{create: true}]`: false, `states history: true`: false,
		`sub types: [New]`: false, `sql statements: {'*': {sql: x}}`: false, `owners data.by`: false,
	} {
		if got := Ignores(parse(t, text), "t", "New"); got != want {
			t.Errorf("%s: got %t, want %t", text, got, want)
		}
	}
}

func TestSamples(t *testing.T) {
	sample := func(_ string, ofStates bool) map[string][][]byte {
		name := map[bool]string{false: "Saved"}[ofStates]
		return map[string][][]byte{name: {
			[]byte(`{"net": "9.50", "zip": "01234", "name": "7", "n": 1, "at": "2026-01-01T00:00:00+01:00[Europe/Paris]"}`),
			[]byte(`{"net": "100", "zip": "12345", "name": "ann", "n": 1.5, "at": null, "items": [{"price": "1.5"}]}`),
		}}
	}
	for want, resources := range map[string][]string{
		UntypedColumn + "?": {
			`view columns: {a: data.net}`, `states state_version: 3, columns: {a: state.at}`, `table columns: {a: data.net}`,
			`view split: data.items, columns: {a: item.price}`,
		},
		OperandType + "?": {`value data.net + data.net`, `sub where: data.net > 5`, `unique where: state.at > state.at, value: key`},
		"": {
			`view columns: {a: data.zip, b: data.name, c: data.n, d: data.nope, e: {value: data.net, type: text}}`,
			`value data.name + data.net`, `view types: [Other], columns: {a: data.net}`,
		},
	} {
		for _, text := range resources {
			findings := CheckSamples(parse(t, text), func() []string { return []string{"t"} }, sample)
			if got := summarize(findings); got != want {
				t.Errorf("%s: got %q, want %q\n%v", text, got, want, findings)
			}
		}
	}
}

func TestEqualDecimalsMayDifferAsText(t *testing.T) {
	c := deployment{candidate: shop}.catalog(t)
	expect(t, c, OperandType, `value data.net == data.tax`, `value "0" != data.net`)
	expect(t, c, "", `value double(data.net) == double("0")`, `value data.net != ""`, `value data.big == "1"`)
}
