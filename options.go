package gesta

import (
	"regexp"
	"strings"

	"github.com/gesta-db/gesta/internal/node"
)

// flagPattern matches a command-line flag in a message, including the form "setting (--flag)".
var flagPattern = regexp.MustCompile(`(?:\b[a-z][a-z0-9_.]* \()?--([a-z][a-z0-9-]*[a-z0-9])\)?`)

// replaceFlags replaces the settings and flags in a message with the corresponding Options fields, because an embedded
// node has no command line.
func replaceFlags(message string) string {
	return flagPattern.ReplaceAllStringFunc(message, func(found string) string {
		name := flagPattern.FindStringSubmatch(found)[1]
		for _, f := range node.Fields() {
			if f.Flag() != name {
				continue
			}
			option := optionOf(f.Name)
			if strings.HasSuffix(found, ")") && !strings.Contains(found, "(") {
				option += ")" // the opening parenthesis precedes the match
			}
			return option
		}
		return found
	})
}

// optionOf returns the Go expression that configures a setting.
func optionOf(setting string) string {
	switch setting {
	case "data":
		return "Options.Data"
	case "grpc", "http":
		return "Options." + strings.ToUpper(setting)
	}
	return `Options.Settings["` + setting + `"]`
}
