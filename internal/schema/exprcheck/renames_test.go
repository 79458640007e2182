package exprcheck

import (
	"fmt"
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
	expect(t, c, "unknown_field?", bothNames+note)

	// The migrated event also lacks a listed field, so the schema looks like a wider type of its version.
	c = deployment{
		candidate: "Saved 0: {meta: {by: string}, note: string}",
		schema: fmt.Sprintf(schema, "properties: {meta: {type: object}, note: {type: string}}",
			"drop: [meta.by, note], set: {meta.author: data.meta.by}"),
	}.catalog(t)
	expect(t, c, VersionNotCovered, `value (has(data.meta.by) ? data.meta.by : "")`+note)
}
