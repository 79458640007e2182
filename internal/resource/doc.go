// Package resource defines the declarative resources (topics, subscriptions, sources, schemas, access rules and
// issuers) and parses them. Start with Read in read.go for parsing, and state.go for the stored form.
//
// # Guarantees
//
//   - Read accepts YAML or JSON, several documents per file, a byte order mark, UTF-16, CRLF and tab indentation.
//   - All problems in all files are reported together, each with its file, line, field and a likely correction.
//   - Equivalent resources have the same Spec, because default values are omitted.
//   - The parser and the JSON Schema both derive from the Go types, so they cannot diverge.
//
// # Out of scope
//
// The package does not know which resources, secrets or external systems exist, and it neither compiles expressions nor
// delivers events. Callers that validate these use Declaration.Problem to report a field's file and line.
package resource
