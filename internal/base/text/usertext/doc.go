// Package usertext quotes user-supplied text, such as a stream key, for commands that messages suggest, and detects the
// characters that a terminal would interpret or hide.
package usertext
