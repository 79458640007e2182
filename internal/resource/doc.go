// Package resource defines the declarative resources, such as topics, subscriptions and views, and parses them. Start
// with kinds.go, which describes each kind. See Read in read.go for parsing, and state.go for the stored form.
//
// # Terms
//
//   - A Declaration is a resource as parsed from a file, and a Resource is its stored form, with versions and runtime
//     state. A ChangeSet is an atomic change to several resources.
//   - The spec is a resource's definition as canonical JSON, and the body is the spec decoded into the Go type of its
//     kind, such as Topic. A body's check method validates it, and setDefaults fills in dependent defaults.
//   - A shape describes the YAML values that a field accepts.
//   - A scope is a subset of a subscription's topics with its own starting position.
//   - The resource version (Version.Change) is a cluster-wide counter of changes to all resources.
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
