package cli

import (
	"encoding/json"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// checkArgOrder rejects the arguments of append and send if they are clearly in the wrong order. It accepts names that
// are unusual but could be intended.
func checkArgOrder(first, second, example string) error {
	var wrong string
	switch begins := strings.HasPrefix(second, "{") || strings.HasPrefix(second, "["); {
	case begins && json.Valid([]byte(second)):
		wrong = "the second argument is JSON, but the data must come last"
	case strings.Contains(second, "/") && !isTopic(first) && isTopic(second):
		wrong = second + " must come before " + first
	default:
		return nil
	}
	return withHint(errs.New(errs.Invalid, "arguments are in the wrong order: %s", wrong), "example: "+example)
}

// isTopic reports whether the part of name before any slash is a valid topic name.
func isTopic(name string) bool {
	topic, _, _ := strings.Cut(name, "/")
	return topic != "" && strings.Trim(topic, "abcdefghijklmnopqrstuvwxyz0123456789._-") == ""
}

// foreignFlags lists flags that users may know from other tools, with the Gesta equivalent of each.
var foreignFlags = []struct{ command, flag, instead string }{
	{"apply", "-f", "pass files as arguments, without a flag: gesta apply FILE"},
	{"serve", "--port", "set the port in the listen address: --grpc HOST:PORT or --http HOST:PORT"},
	{"serve", "-p", "set the port in the listen address: --grpc HOST:PORT or --http HOST:PORT"},
	{"read", "--since", "use --from to set the start position: --from time:2006-01-02 or --from=-2h"},
}

// parseHints returns advice for a parse error: the available alternatives, or how the shell may have split the
// arguments.
func parseHints(parse *parseError) (lines []string) {
	at := selected(parse.context)
	for _, h := range foreignFlags {
		if commandPath(at) == h.command && strings.Contains(parse.Error(), "unknown flag "+h.flag) {
			lines = append(lines, h.instead)
		}
	}
	var names []string
	for _, n := range at.Children {
		if !n.Hidden {
			names = append(names, n.Name)
		}
	}
	if len(names) > 0 && strings.Contains(parse.Error(), "argument") {
		lines = wrapLine("available commands: " + strings.Join(names, ", "))
	}
	for _, p := range at.Positional {
		if p.Name == "data" && strings.Contains(parse.Error(), "unexpected argument") {
			lines = append(lines, `quote data that contains spaces so that the shell passes it as one argument: '{"total": 12}'`)
		}
	}
	return lines
}

// wrapLine wraps text at spaces to fit a terminal.
func wrapLine(text string) (lines []string) {
	const width = 76
	for len(text) > width {
		at := strings.LastIndex(text[:width], " ")
		if at < 0 {
			break
		}
		lines, text = append(lines, text[:at]), text[at+1:]
	}
	return append(lines, text)
}
