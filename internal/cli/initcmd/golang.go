package initcmd

import (
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// setUpGo replaces Gesta's module with a clone, so that the go command never looks up the module's path.
func setUpGo(from source) (setup, error) {
	clone, commands, err := from.localClone("Go")
	if err != nil {
		return setup{}, err
	}
	commands = append(commands, "go mod tidy")
	return setup{
		replacements: []string{"{{gesta}}", strconv.Quote(filepath.ToSlash(clone)), "{{install}}", strings.Join(commands, "\n")},
		commands:     slices.Concat(pathCommands(), commands, []string{"go test ./...", "gesta dev -- go run ."}),
	}, nil
}
