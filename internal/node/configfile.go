package node

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
)

// maxConfigFileSize limits the size of the configuration file and of files named by settings. Such files are a few KiB,
// so a larger one indicates a wrong path.
const maxConfigFileSize = 1 << 20

// readSmallFile reads a file of at most maxConfigFileSize bytes.
func readSmallFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxConfigFileSize+1))
	if err == nil && len(text) > maxConfigFileSize {
		return nil, fmt.Errorf("%s exceeds the maximum size of %s; check that the path is correct", path, sizeText(maxConfigFileSize))
	}
	return text, err
}

func (c *Config) readFile(path string) error {
	text, err := readSmallFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return errs.New(errs.NotFound, "configuration file %s does not exist", path).With("file", path)
	case err != nil:
		return errs.New(errs.Invalid, "cannot read the configuration file: %w", err).With("file", path)
	}
	return c.readYAML(path, text)
}

// readYAML reads settings from text, which may contain at most one non-empty YAML document.
func (c *Config) readYAML(path string, text []byte) error {
	r := fileReader{config: c, path: path, seen: map[string]int{}}
	documents := yaml.NewDecoder(bytes.NewReader(text))
	for first := 0; ; {
		var doc yaml.Node
		if err := documents.Decode(&doc); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return errs.New(errs.Invalid, "%s: %s", path, strings.TrimPrefix(err.Error(), "yaml: ")).With("file", path)
		}
		if len(doc.Content) == 0 || isNull(doc.Content[0]) {
			continue
		}
		if at := doc.Content[0].Line; first > 0 {
			return r.errorAt(at, "unexpected second YAML document (the first starts on line %d); put all settings in one document", first)
		}
		first = doc.Content[0].Line
		if err := r.mapping("", doc.Content[0]); err != nil {
			return err
		}
	}
}

// isNull reports whether n is empty, null or ~, all of which leave the setting or group unset.
func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

type fileReader struct {
	config *Config
	path   string
	seen   map[string]int // setting → line
}

func (r *fileReader) errorAt(line int, format string, args ...any) error {
	return errs.New(errs.Invalid, "%s:%d: %w", r.path, line, fmt.Errorf(format, args...)).With("file", r.path).With("line", fmt.Sprint(line))
}

func (r *fileReader) mapping(prefix string, n *yaml.Node) error {
	switch {
	case isNull(n):
		return nil
	case n.Kind != yaml.MappingNode:
		return r.errorAt(n.Line, "%s must be a mapping of settings", cmp.Or(strings.TrimSuffix(prefix, "."), "the file"))
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if err := r.entry(prefix+n.Content[i].Value, n.Content[i], n.Content[i+1]); err != nil {
			return err
		}
	}
	return nil
}

func (r *fileReader) entry(name string, key, value *yaml.Node) error {
	if value.Kind == yaml.AliasNode {
		value = value.Alias
	}
	if isGroup(name) {
		return r.mapping(name+".", value)
	}
	f, ok := FieldOf(name)
	if !ok {
		return r.errorAt(key.Line, "unknown setting %q%s", name, suggest.DidYouMean(name, fileNames()))
	}
	if line, duplicate := r.seen[name]; duplicate {
		return r.errorAt(key.Line, "duplicate setting %s (first set on line %d)", name, line)
	}
	r.seen[name] = key.Line
	if isNull(value) {
		return nil
	}
	text, err := valueText(f, value)
	if err != nil {
		return r.errorAt(value.Line, "%s %w", name, err)
	}
	if err := f.setFromInput(r.config, text); err != nil {
		return r.errorAt(value.Line, "%s: %w", name, err)
	}
	return nil
}

// valueText converts a YAML value to the syntax of flags and environment variables. Lists become comma-separated.
func valueText(f Field, n *yaml.Node) (string, error) {
	if n.Kind == yaml.ScalarNode {
		return n.Value, nil
	}
	if n.Kind != yaml.SequenceNode || !f.List {
		return "", fmt.Errorf("must be a single value (%s)", f.Kind)
	}
	var texts []string
	for _, one := range n.Content {
		if one.Kind != yaml.ScalarNode || isNull(one) || strings.Contains(one.Value, ",") {
			return "", errors.New("must be a list of scalar values")
		}
		texts = append(texts, one.Value)
	}
	return strings.Join(texts, ","), nil
}

// isGroup reports whether name is a group that contains nested settings.
func isGroup(name string) bool {
	return slices.ContainsFunc(Fields(), func(f Field) bool { return strings.HasPrefix(f.Name, name+".") })
}
