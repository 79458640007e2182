package schema

import (
	"regexp"
	"strings"
)

// importStatement matches an import statement of a .proto file and captures its path.
var importStatement = regexp.MustCompile(`(?m)^\s*import\s+(?:public\s+|weak\s+)?["']([^"']+)["']\s*;`)

// Imports returns the files that a .proto file imports, excluding the well-known types.
func Imports(text []byte) (names []string) {
	for _, found := range importStatement.FindAllSubmatch(text, -1) {
		if name := string(found[1]); !strings.HasPrefix(name, wellKnown) {
			names = append(names, name)
		}
	}
	return names
}
