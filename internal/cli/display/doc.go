// Package display formats text for a terminal: tables, numbers, times and a prompt. It does not depend on the client or
// on any command.
//
// Tables and prompts escape control characters with EscapeForTerminal, so that user data cannot alter the terminal or
// inject a line.
package display
