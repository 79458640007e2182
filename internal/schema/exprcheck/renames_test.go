package exprcheck

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestAnAddedFieldDoesNotHideARename(t *testing.T) {
	const first = "Saved 0: {by: string}"
	c := deployment{running: first, candidate: first + ", Saved 1: {author: string, editor: string}"}.catalog(t)
	const editor = `'schema_version == 0 ? null : data.editor'`
	expect(t, c, VersionNotCovered+"!", `owners data.by, `+editor)
	expect(t, c, VersionNotCovered, `value data.by + data.editor`)
	expect(t, c, "unchecked?", `owners data.by, data.editor`)
	expect(t, c, "", `owners data.by, data.author, `+editor, `owners 'has(data.by) ? data.by : data.author'`,
		`value has(data.author) ? data.author : data.by`, `value has(data.by) || has(data.author)`,
		`value has(data.by) && schema_version == 0`, `owners 'schema_version == 1 ? null : data.by', `+editor)

	c = deployment{running: "state 1: {email: string}", candidate: "state 2: {login: string, realm: string}"}.catalog(t)
	const realm = `has(state.realm) ? state.realm : ""`
	expect(t, c, VersionNotCovered+"!", `unique value: '[state.realm, state.email]'`,
		`unique value: '[`+realm+`, has(state.email) ? state.email : null]'`)
	expect(t, c, "", `unique value: 'has(state.email) ? state.email : state.login'`)
}

func TestUnrelatedFieldsDoNotObscureARename(t *testing.T) {
	for _, later := range []string{
		"Saved 1: {author: string, n: integer, at: date-time, note~: string}",
		"Saved 1: {author: string}, Saved 2: {author: string, title: string}",
	} {
		c := deployment{candidate: "Saved 0: {by: string, text: string}, " + later}.catalog(t)
		expect(t, c, "", `owners data.by, data.author`)
	}
}

func TestNewEventWithoutAnOwner(t *testing.T) {
	const first, both = "Saved: {by: string}, Closed: {}", "Saved: {by: string}, Closed: {}, Imported: {author: string}"
	c := deployment{recorded: first, candidate: both}.catalog(t)
	expect(t, c, "ignored?", `owners data.by`)
	expect(t, c, "", `owners data.by, data.author`, `owners key`)
	for _, d := range []deployment{
		{candidate: both}, {recorded: both, candidate: both}, {running: first, candidate: both, isOld: true},
	} {
		expect(t, d.catalog(t), "", `owners data.by`)
	}
}

func TestRenameToAFieldThatIsAlreadyDeclared(t *testing.T) {
	const first = "Saved 0: {by: string, author~: string, note~: string}"
	const schema = "versions: {0: {json: {}}, 1: {json: {type: object}, migrate: {drop: [by], set: {author: %s}}}}"
	bothNames := []string{`value has(data.by) ? data.by : data.author`, `value has(data.author) ? data.author : data.by`}
	for _, candidate := range []string{first, first + ", Saved 1: {author: string, note~: string}"} {
		c := deployment{candidate: candidate, schema: fmt.Sprintf(schema, "data.by")}.catalog(t).OfCandidate()
		expect(t, c, "", bothNames...)
		expect(t, c, VersionNotCovered, `value data.by + data.author`, `value has(data.by) ? data.by : data.note`,
			`value has(data.note) ? data.author : data.by`, `value has(data.author) ? data.by : data.author`)

		c = deployment{candidate: candidate, schema: fmt.Sprintf(schema, "data.note")}.catalog(t).OfCandidate()
		expect(t, c, VersionNotCovered, bothNames...)
	}
}

func TestOpenSchemaDoesNotHideARename(t *testing.T) {
	c := deployment{
		candidate: "Saved 0: {by: string}",
		schema:    "versions: {0: {json: {}}, 1: {json: {type: object}, migrate: {drop: [by], set: {author: data.by}}}}",
	}.catalog(t)
	expect(t, c, VersionNotCovered, `value has(data.by) ? data.by : ""`)
	expect(t, c, "", `value has(data.by) ? data.by : data.author`)
}

func TestAnotherFieldOfAnOpenSchemaDoesNotHideARename(t *testing.T) {
	const schema = "versions: {0: {json: {}}, 1: {json: {type: object, %s}, migrate: {%s}}}"
	const rename, listsNote = "drop: [by], set: {author: data.by}", "properties: {note: {type: string}}"
	const note = ` + (has(data.note) ? data.note : "")`
	const oldName, bothNames = `value (has(data.by) ? data.by : "")`, `value (has(data.by) ? data.by : data.author)`

	c := deployment{candidate: "Saved 0: {by: string}", schema: fmt.Sprintf(schema, "", rename)}.catalog(t)
	expect(t, c, VersionNotCovered, oldName+note)
	expect(t, c, "", bothNames+note, `owners data.by, data.author`)

	c = deployment{candidate: "Saved 0: {by: string}", schema: fmt.Sprintf(schema, listsNote, rename)}.catalog(t)
	expect(t, c, "unchecked?", oldName+note)
	expect(t, c, "", bothNames+note)

	// The migrated event also lacks a listed field, so the schema looks like a wider type of its version.
	c = deployment{
		candidate: "Saved 0: {meta: {by: string}, note: string}",
		schema: fmt.Sprintf(schema, "properties: {meta: {type: object}, note: {type: string}}",
			"drop: [meta.by, note], set: {meta.author: data.meta.by}"),
	}.catalog(t)
	expect(t, c, VersionNotCovered, `value (has(data.meta.by) ? data.meta.by : "")`+note)
}

// Each form reads the old and the new name of a field. A cluster that has never seen one of them must accept it too.
func TestOneAlternativeIsEnough(t *testing.T) {
	const before, after = "state 1: {seat: string, n: integer}", "state 2: {place: string, n: integer}"
	forms := []string{
		`unique value: 'has(state.A) ? state.A : state.B'`,
		`unique value: '!has(state.A) ? state.B : state.A'`,
		`unique value: '"A" in state ? state["A"] : state.B'`,
		`unique value: '[state.n, has(state.A) ? state.A.lower() : state.B.lower()]'`,
		`unique value: 'has(state.first) ? state.first : has(state.A) ? state.A : has(state.B) ? state.B : null'`,
		`unique value: 'has(state.A) && state.A != "" ? state.A : state.B'`,
		`unique value: key, where: has(state.A) || has(state.B)`,
		`unique value: key, where: 'has(state.A) && state.A != "" || has(state.B) && state.B != ""'`,
		`states delete: '!has(state.A) && !has(state.B)', columns: {a: 'has(state.A) ? state.A : state.B'}`,
	}
	for _, form := range forms {
		with := func(a, b string) string { return strings.NewReplacer("A", a, "B", b).Replace(form) }
		for _, d := range []deployment{{running: before, candidate: after}, {candidate: after}, {candidate: before}} {
			expect(t, d.catalog(t), "", with("place", "seat"), with("seat", "place"))
			expect(t, d.catalog(t), UnknownField, with("plcae", "saet"))
		}
		findings := deployment{running: before, candidate: after}.catalog(t).Check(parse(t, with("plcae", "seat")))
		if !slices.ContainsFunc(findings, func(f Finding) bool { return f.Fails }) {
			t.Errorf("%s: got %v, want a failure for the misspelled new name", form, findings)
		}
	}
}

func TestTypoNextToAnAlternative(t *testing.T) {
	c := deployment{candidate: "Saved: {place: string, n: integer, paid: boolean, user: {login: string}}"}.catalog(t)
	expect(t, c, "", `value has(data.user.email) ? data.user.email : data.user.login`,
		`value has(data.old) && has(data.old.place) ? data.old.place : data.place`)
	expect(t, c, UnknownField,
		`value has(data.plcae) ? data.plcae : null`, `value has(data.plcae) ? data.plcae : key`,
		`value has(data.place) ? data.plcae : data.seat`, `value has(data.place) ? data.place + data.rwo : data.seat`,
		`value has(data.seat) ? data.seat : data.place + data.rwo`, `value has(data.paid) ? data.place : data.plcae`,
		`value has(data.tpi) ? data.n + data.tpi : data.n`, `value has(data.user.emial) ? data.user.emial : data.user.logn`,
		`value has(data.place) && data.piad ? data.place : data.seat`, `value data.paid ? data.place : data.seat`,
		`value has(data.plcae) || data.paid`, `value has(data.place) && has(data.plcae)`,
		`value has(data.place) && !has(data.plcae)`, `value has(data.place) || data.piad`,
		`value [has(data.place) ? data.place : data.seat, data.seat]`, `owners data.place, data.plcae`)
}

// Sold has the alternative, which must not hide that the expression finds no owner in Resold.
func TestMisspelledAlternativeWarns(t *testing.T) {
	c := deployment{candidate: "Sold: {customer: string}, Resold: {buyer: string}"}.catalog(t)
	expect(t, c, "unknown_field?", `owners 'has(data.byer) ? data.byer : data.customer'`)
	expect(t, c, "", `owners 'has(data.buyer) ? data.buyer : data.customer'`,
		`owners 'has(data.client) ? data.client : data.customer'`)
}
