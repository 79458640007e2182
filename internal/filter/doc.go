// Package filter compiles and evaluates CEL (Common Expression Language) expressions over an event's envelope and JSON
// payload. They are used to filter reads and to map events in resources. Start reading at language.go, then match.go
// for filters and value.go for mappings.
//
// # Guarantees
//
//   - An invalid expression is rejected at compile time with the code invalid, its line and column, and a remedy.
//   - The cost of an expression is bounded for any author and any event. The limits cover its length and size, the
//     program of each regular expression (which must be a literal), the steps of each evaluation and, as a backstop,
//     its duration. Exceeding a limit fails the evaluation and the read with too_large. An event is never silently
//     skipped because it was expensive to evaluate.
//   - Decoding is lazy. For example, the payload is parsed only when the expression accesses data.
//   - Evaluation has no side effects and depends only on the event, never on the clock, the network or other events.
//
// # Variables
//
//	id, type, topic, key, source, content_type   string
//	revision, offset, schema_version             int
//	time                                         timestamp set by the producer, or null
//	recorded                                     timestamp
//	tags                                         list(string)
//	metadata                                     map(string, string)
//	data                                         the payload if it is JSON or View.JSON converts it, otherwise null
//
// Numbers in data are doubles, as CEL specifies for JSON. Integers of 2^53 and above are ints, so that adjacent large
// integers remain distinct. Numbers of different types can be compared with each other.
//
// # Arithmetic
//
// Unlike in standard CEL, a double stands for the decimal number that it prints as, and arithmetic on doubles is exact
// (decimal.go): 3 * 19.9 is 59.7. A number that no double prints as keeps its digits in a longDouble, up to a fixed
// length. Comparisons use the nearest double, because literals are doubles. functions.go adds rounding, sum and string
// functions.
//
// # Matching
//
// An event matches if the expression is true. If evaluation fails, for example on a missing field or a comparison of a
// string with a number, the event does not match. As usual in CEL, || and && ignore a failure of one operand if the
// other determines the result. Use has(data.field) to test whether a field exists. Reading a payload that View.JSON
// fails to convert is an error, not a mismatch.
//
// # Values
//
// Resources map events with expressions that return values ([Value]) and with templates that embed expressions
// ([Name]). Some contexts define an additional variable:
//
//	state                                        the entity state after the event if it is JSON; null after a deletion
//	item                                         the current list item, when an event is split
//	row                                          the row before the event, in the rules of a view
//
// Expressions that map a token to a subject ([NewClaims]) see no event and have a single variable:
//
//	claims                                       the token's claims, as an object
//
// A plain path copies the JSON value verbatim, which preserves the digits of numbers. The same applies to paths inside
// an object literal. An expression that reads a missing field has no value, which is different from null. Any other
// failure is an error that names the resource's field.
//
// A 64-bit integer of a Protobuf state is both a number and its decimal text (protoint.go), because release 0.4 read it
// as text and release 0.5 as a number. Only an expression that may need the text (protointuse.go), or that has failed
// without it, runs the second program that supports this (protointprogram.go).
//
// # Cost
//
// The CEL library counts steps, but it charges a single step for some operations whose cost depends on their input,
// such as taking the length of a string or comparing two payloads. This package therefore computes the cost of every
// function itself (cost.go), with one step representing less than a microsecond of work. Operations are charged after
// they run, which is safe because none costs much more than its operands did. The exceptions are regular expressions,
// comparisons and the added functions, which are checked in advance. The cost of type-checking is estimated from the
// syntax tree (typecost.go), and all values computed from one event share a limit on steps and output.
package filter
