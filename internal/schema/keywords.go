package schema

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// content is the form of a keyword's value.
type content uint8

const (
	plainValue          content = iota
	oneSchema                   // a schema
	schemaList                  // a list of schemas
	namedSchemas                // an object of schemas
	schemaOrList                // a schema or a list of schemas
	namedSchemasOrNames         // an object whose values are schemas or lists of names
)

// keyword describes a JSON Schema keyword and the range of drafts that define it. A bound of 0 is open.
type keyword struct {
	content     content
	from, until int
}

// keywords lists the keywords that the library enforces, and the annotations.
var keywords = map[string]keyword{
	"$schema": {}, "$id": {from: 6}, "id": {until: 4}, "$ref": {}, "$comment": {}, "$anchor": {from: 2019}, "$vocabulary": {from: 2019},
	"$recursiveRef": {from: 2019, until: 2019}, "$recursiveAnchor": {from: 2019,
		until: 2019}, "$dynamicRef": {from: 2020}, "$dynamicAnchor": {from: 2020},
	"$defs": {content: namedSchemas}, "definitions": {content: namedSchemas},
	"title": {}, "description": {}, "default": {}, "examples": {}, "readOnly": {}, "writeOnly": {}, "deprecated": {},

	"type": {}, "enum": {}, "const": {from: 6}, "format": {},
	"multipleOf": {}, "maximum": {}, "exclusiveMaximum": {}, "minimum": {}, "exclusiveMinimum": {},
	"minLength": {}, "maxLength": {}, "pattern": {}, "contentEncoding": {}, "contentMediaType": {}, "contentSchema": {content: oneSchema},

	"items": {content: schemaOrList}, "prefixItems": {content: schemaList, from: 2020}, "additionalItems": {content: oneSchema,
		until: 2019}, "unevaluatedItems": {content: oneSchema, from: 2019},
	"contains": {content: oneSchema,
		from: 6}, "minContains": {from: 2019}, "maxContains": {from: 2019}, "minItems": {}, "maxItems": {}, "uniqueItems": {},

	"properties": {content: namedSchemas}, "patternProperties": {content: namedSchemas}, "additionalProperties": {content: oneSchema}, "unevaluatedProperties": {content: oneSchema, from: 2019},
	"propertyNames": {content: oneSchema, from: 6}, "required": {}, "minProperties": {}, "maxProperties": {},
	"dependencies": {content: namedSchemasOrNames}, "dependentRequired": {from: 2019}, "dependentSchemas": {content: namedSchemas,
		from: 2019},

	"allOf": {content: schemaList}, "anyOf": {content: schemaList}, "oneOf": {content: schemaList}, "not": {content: oneSchema}, "if": {content: oneSchema, from: 7}, "then": {content: oneSchema, from: 7}, "else": {content: oneSchema, from: 7},
}

// annotations lists the keywords that do not constrain data themselves.
var annotations = []string{"$schema", "$id", "id", "$ref", "$comment", "$defs", "definitions", "title", "description",
	"default", "examples", "readOnly", "writeOnly", "deprecated"}

// definedIn reports whether a draft, such as 7 or 2020, defines the keyword.
func (k keyword) definedIn(draft int) bool {
	return draft >= k.from && (k.until == 0 || draft <= k.until)
}

// draftOf returns the draft that a document declares, or the latest draft by default.
func draftOf(doc any) int {
	object, _ := doc.(map[string]any)
	name, _ := object["$schema"].(string)
	for text, draft := range map[string]int{"draft-04": 4, "draft-06": 6, "draft-07": 7, "2019-09": 2019} {
		if strings.Contains(name, text) {
			return draft
		}
	}
	return 2020
}

// keywordNames lists the names of all keywords, for suggestions.
var keywordNames = slices.Sorted(maps.Keys(keywords))

// linter finds the parts of a schema that validation ignores.
type linter struct {
	draft    int
	ignored  []Ignored
	reported map[[2]string]bool // by name and reason
	refs     []reference
}

// Ignored describes a keyword or format that has no effect on validation.
type Ignored struct {
	// Path locates its first occurrence in the schema, and Reason completes a sentence that starts with Path.
	Path, Reason string
	// Name is the keyword or format. If it is unknown, ValidNames lists the names that may have been meant.
	Name       string
	ValidNames []string
}

// reference is a $ref and its path in the schema.
type reference struct{ path, to string }

// report records an ignored keyword or format, unless it has been reported for the same reason.
func (l *linter) report(path, name, reason string, known []string) {
	if key := [2]string{name, reason}; !l.reported[key] {
		l.reported[key] = true
		l.ignored = append(l.ignored, Ignored{Path: path, Reason: reason, Name: name, ValidNames: known})
	}
}

// schema checks the keywords of the subschema at path, and of those nested in it.
func (l *linter) schema(path string, v any) {
	object, is := v.(map[string]any)
	if !is {
		return // true and false are valid schemas, and the metaschema rejects anything else
	}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		k, known := keywords[name]
		switch at := memberPath(path, name); {
		case strings.HasPrefix(name, "x-"):
		case !known:
			l.report(at, name, "is not a JSON Schema keyword and has no effect", keywordNames)
		case !k.definedIn(l.draft):
			l.report(at, name, "is not a keyword in this draft ($schema, default 2020-12) and has no effect", nil)
		default:
			l.descend(at, k.content, object[name])
		}
	}
	l.ineffective(path, object)
	if to, is := object["$ref"].(string); is {
		l.refs = append(l.refs, reference{memberPath(path, "$ref"), to})
	}
}

// ineffective reports keywords that have no effect in their context.
func (l *linter) ineffective(path string, object map[string]any) {
	if _, conditional := object["if"]; !conditional {
		for _, name := range []string{"then", "else"} {
			if _, present := object[name]; present {
				l.report(memberPath(path, name), name, "has no effect without if", nil)
			}
		}
	}
	if format, is := object["format"].(string); is && !slices.Contains(formats, format) {
		l.report(memberPath(path, "format"), format, fmt.Sprintf("is %.60q, which is an unknown format and has no effect on validation", format), formats)
	}
	if _, refers := object["$ref"]; !refers || l.draft >= 2019 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(object)) {
		if _, known := keywords[name]; known && !slices.Contains(annotations, name) {
			l.report(memberPath(path, name), name, "is ignored next to $ref in this draft; put both in allOf", nil)
		}
	}
}

// descend checks the subschemas in a keyword's value v, whose form is has.
func (l *linter) descend(path string, has content, v any) {
	object, isObject := v.(map[string]any)
	items, isArray := v.([]any)
	switch {
	case has == oneSchema, has == schemaOrList && !isArray:
		l.schema(path, v)
	case (has == schemaList || has == schemaOrList) && isArray:
		for i := range items {
			l.schema(itemPath(path, i), items[i])
		}
	case (has == namedSchemas || has == namedSchemasOrNames) && isObject:
		for _, name := range slices.Sorted(maps.Keys(object)) {
			l.schema(memberPath(path, name), object[name])
		}
	}
}
