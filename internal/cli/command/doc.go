// Package command holds what all gesta commands share: the state of an invocation (App), the connection and output
// flags (Remote and OutputFlag), credentials, the parsers of common arguments, listings, progress lines and error
// reporting.
//
// A note is a line on standard error, and a hint is a line of advice that follows an error message.
package command
