// Package exprcheck checks the expressions of resources against declared types, and derives the types of columns. It
// performs no I/O.
//
// An input is one type that a resource can receive: a version of an event or of a state (inputs.go). readers.go passes
// each input through a resource in the order in which the resource evaluates its expressions. evaluate.go evaluates an
// expression on types instead of values, and skips the branches that the input cannot reach. The rules then compare what
// each expression has found in all of its inputs:
//
//  1. Every path exists in some input (paths.go), or has() selects an alternative that does (alternatives.go).
//  2. Every version of an event or state has equally many of the paths (versions.go), and a path that a version
//     loses has a replacement (renames.go).
//  3. Types fit their operators (operands.go), enums (enums.go) and columns (results.go).
//
// A finding that fails refuses a build, so whatever is opaque or undeclared never causes one.
package exprcheck
