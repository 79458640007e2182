package schema

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/jsondata"
)

// ProtoSource is a .proto file.
type ProtoSource struct {
	// Path is the location of the file, and Text its contents in UTF-8.
	Path, Text string
}

// ProtoSources returns a .proto file and all imports that it can find, by import path. name is relative to dir, and
// read returns the file at a path. Paths use forward slashes. An import is searched for in this order:
//
//  1. The module root, if the file's directory ends with its package, as in proto/shop/v1 for shop.v1.
//  2. dir.
//  3. The directory of the importing file.
//  4. The parents of the file's directory, for as many levels as its name or its package has.
func ProtoSources(dir, name string, read func(path string) ([]byte, bool)) map[string]ProtoSource {
	sources, searched := map[string]ProtoSource{}, map[string]bool{}
	add := func(name string, dirs ...string) bool {
		searched[name] = true
		for _, dir := range dirs {
			if text, ok := read(path.Join(dir, name)); ok {
				sources[name] = ProtoSource{path.Join(dir, name), sourceText(text)}
				return true
			}
		}
		return false
	}
	if !add(name, dir) {
		return nil
	}
	before, after := searchPath(dir, name, sources[name])
	for pending := []string{name}; len(pending) > 0; pending = pending[1:] {
		importer := sources[pending[0]]
		dirs := slices.Concat(before, []string{path.Dir(importer.Path)}, after)
		for _, found := range protoImport.FindAllStringSubmatch(withoutComments(importer.Text), -1) {
			if to := found[1]; !searched[to] && !strings.HasPrefix(to, wellKnown) && add(to, dirs...) {
				pending = append(pending, to)
			}
		}
	}
	return sources
}

// sourceText converts a file from UTF-16 and from CR line endings, which the compiler does not support.
func sourceText(data []byte) string {
	if plain, err := jsondata.Text(data); err == nil { // comments may be in any 8-bit encoding
		data = plain
	}
	text := string(data)
	if !strings.Contains(text, "\n") {
		return strings.ReplaceAll(text, "\r", "\n")
	}
	return text
}

// maxParents limits the number of parent directories in which imports are searched for.
const maxParents = 16

// searchPath returns the directories of steps 1 and 2, and those of step 4, of ProtoSources.
func searchPath(dir, name string, file ProtoSource) (before, after []string) {
	var packageDir string
	if found := protoPackage.FindStringSubmatch(withoutComments(file.Text)); found != nil {
		packageDir = "/" + strings.ReplaceAll(found[1], ".", "/")
	}
	at, depth := path.Dir(file.Path), strings.Count(packageDir, "/")
	if depth > 0 && strings.HasSuffix("/"+at, packageDir) {
		before = append(before, path.Join(at, strings.Repeat("../", depth)))
	}
	for levels := min(max(depth, strings.Count(name, "/")), maxParents); levels >= 0; levels-- {
		after, at = append(after, at), path.Join(at, "..")
	}
	return append(before, dir), after
}

var (
	protoImport  = regexp.MustCompile(`\bimport\s*(?:public|weak)?\s*["']([^"'\n]+)["']\s*;`)
	protoEdition = regexp.MustCompile(`^\s*edition\s*=\s*["'](\d+)`)
	protoPackage = regexp.MustCompile(`\bpackage\s+([\w.]+)\s*;`)
)

// withoutComments replaces each comment in a .proto file with a space.
func withoutComments(text string) string {
	var code strings.Builder
	for i := 0; i < len(text); i++ {
		start := i
		if i = commentEnd(text, i); i > start {
			code.WriteByte(' ')
			continue
		}
		if text[i] == '"' || text[i] == '\'' {
			i = stringEnd(text, i)
		}
		code.WriteString(text[start:min(i+1, len(text))])
	}
	return code.String()
}
