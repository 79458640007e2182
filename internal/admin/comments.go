package admin

import (
	"io/fs"
	"regexp"
	"strings"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// comments returns the comments of the .proto files by the full name of their declaration. Generated code omits them.
var comments = sync.OnceValue(func() map[protoreflect.FullName]string {
	all := map[protoreflect.FullName]string{}
	files, err := fs.Glob(gestav1.Source, "*.proto")
	for _, name := range files {
		text, readErr := gestav1.Source.ReadFile(name)
		if err = readErr; err != nil {
			break
		}
		readComments(string(text), all)
	}
	if err != nil {
		panic(err) // the file is not embedded in the binary
	}
	return all
})

// declarationRE matches a line that declares a block, an rpc, or a numbered field or enum value.
var declarationRE = regexp.MustCompile(`^(?:(message|service|enum|oneof) (\w+) \{(\})?|rpc (\w+)\(|.*?(\w+) = -?\d+(?: \[.*)?;)`)

// readComments extracts the comments of a .proto file. It relies on buf's formatting, in which declarations and closing
// braces start a line.
func readComments(text string, all map[protoreflect.FullName]string) {
	scope := []protoreflect.FullName{"gesta.v1"}
	var comment []string
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if words, ok := strings.CutPrefix(line, "//"); ok {
			comment = append(comment, strings.TrimSpace(words))
			continue
		}
		found := declarationRE.FindStringSubmatch(line)
		if found == nil {
			if line == "}" && len(scope) > 1 {
				scope = scope[:len(scope)-1]
			}
			comment = nil
			continue
		}
		in := scope[len(scope)-1]
		name := in.Append(protoreflect.Name(found[2] + found[4] + found[5]))
		if len(comment) > 0 {
			all[name] = strings.Join(comment, "\n")
		}
		if found[1] == "oneof" {
			name = in // a oneof's fields belong to the enclosing message
		}
		if found[1] != "" && found[3] == "" {
			scope = append(scope, name)
		}
		comment = nil
	}
}

// commentOf returns the .proto comment of a declaration, without the leading name.
func commentOf(d protoreflect.Descriptor) string {
	text := comments()[d.FullName()]
	if rest, ok := strings.CutPrefix(text, string(d.Name())+" "); ok && rest != "" {
		return strings.ToUpper(rest[:1]) + rest[1:]
	}
	return text
}
