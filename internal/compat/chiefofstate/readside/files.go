package readside

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
)

const (
	// These limits bound the work done if the wrong directory is configured.
	maxFiles     = 10_000
	maxFileBytes = 1 << 20
	maxDepth     = 32
)

// Definitions loads a deployment's read sides in discovery order. An error has code errs.Invalid and includes the
// location of the problem.
func Definitions(s *chiefofstate.ReadSides) ([]Definition, error) {
	if !s.Enabled {
		return nil, nil
	}
	if s.Config == "" {
		return fromVariables(s.Variables)
	}
	files, err := filesIn(s.Config)
	if err != nil {
		return nil, errs.New(errs.Invalid, "invalid COS_READ_SIDE_CONFIG %q: %w", s.Config, err).With("field", "COS_READ_SIDE_CONFIG")
	}
	var all []Definition
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			continue // skip unreadable files
		}
		some, err := parse(text)
		if err != nil {
			return nil, errs.New(errs.Invalid, "%s: %w", file, err).With("field", "COS_READ_SIDE_CONFIG")
		}
		for _, d := range some {
			if !slices.ContainsFunc(all, func(o Definition) bool { return o.ID == d.ID }) {
				all = append(all, d)
			}
		}
	}
	return all, nil
}

// filesIn returns path if it is a file, or else all files below it. A mounted ConfigMap exposes each file both in a
// directory whose name starts with ".." and through a symlink. The symlinks are listed first, because they point to the
// current version.
func filesIn(path string) (files []string, err error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return []string{path}, nil
	}
	w := walker{seen: map[string]bool{}}
	err = w.visit(path, 0)
	return w.files, err
}

// walker traverses directories, following symlinks and visiting each directory once.
type walker struct {
	seen  map[string]bool
	files []string
}

func (w *walker) visit(path string, depth int) error {
	resolved, err := filepath.EvalSymlinks(path)
	if err != nil || w.seen[resolved] || depth > maxDepth {
		return err
	}
	w.seen[resolved] = true
	entries, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	slices.SortStableFunc(entries, func(a, b os.DirEntry) int { return order(a.Name()) - order(b.Name()) })
	for _, e := range entries {
		at := filepath.Join(path, e.Name())
		info, err := os.Stat(at)
		switch {
		case err != nil: // dangling symlink
		case info.IsDir():
			if err := w.visit(at, depth+1); err != nil {
				return err
			}
		case info.Mode().IsRegular():
			w.files = append(w.files, at)
		}
		if len(w.files) > maxFiles {
			return fmt.Errorf("more than %d files found; use the directory that contains only the definitions", maxFiles)
		}
	}
	return nil
}

func order(name string) int {
	if strings.HasPrefix(name, "..") {
		return 1
	}
	return 0
}

// parse decodes each YAML document of a file as a definition.
func parse(text []byte) (all []Definition, err error) {
	if len(text) > maxFileBytes {
		return nil, fmt.Errorf("file exceeds the limit of %d bytes", maxFileBytes)
	}
	documents := yaml.NewDecoder(bytes.NewReader(text))
	for {
		var n yaml.Node
		switch err := documents.Decode(&n); {
		case errors.Is(err, io.EOF):
			return all, nil
		case err != nil:
			return nil, err
		case len(n.Content) == 0 || n.Content[0].Tag == "!!null":
			continue
		}
		d, err := parseDefinition(n.Content[0])
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", n.Content[0].Line, err)
		}
		all = append(all, d)
	}
}

// parseDefinition decodes one YAML document, ignoring unknown fields.
func parseDefinition(n *yaml.Node) (d Definition, err error) {
	if n.Kind != yaml.MappingNode {
		return d, errors.New("a definition must be a mapping with readSideId, host and port")
	}
	d.AutoStart, d.Enabled = true, true
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i].Value, n.Content[i+1]
		if value.Kind == yaml.AliasNode {
			value = value.Alias
		}
		if value.Tag == "!!null" {
			continue
		}
		if set := d.setter(key); set == nil {
			continue
		} else if value.Kind != yaml.ScalarNode {
			return d, fmt.Errorf("%s must be a single value", key)
		} else if err := set(value.Value); err != nil {
			return d, err
		}
	}
	return d, d.check()
}

// setter returns the function that sets the named field, or nil if there is no such field.
func (d *Definition) setter(name string) func(string) error {
	boolean := func(into *bool) func(string) error {
		return func(text string) error { return parseBool(name, text, into) }
	}
	switch name {
	case "readSideId":
		return func(text string) error { d.ID = text; return nil }
	case "host":
		return func(text string) error { d.Host = strings.TrimSpace(text); return nil }
	case "port":
		return func(text string) error { return parseInt(name, text, &d.Port) }
	case "protocol":
		return func(text string) (err error) { d.HTTP, err = parseProtocol(text); return err }
	case "useTls":
		return boolean(&d.TLS)
	case "timeout":
		return d.setTimeout
	case "autoStart":
		return boolean(&d.AutoStart)
	case "enabled":
		return boolean(&d.Enabled)
	case "failurePolicy":
		return func(text string) (err error) { d.Policy, err = parsePolicy(text); return err }
	}
	return nil
}

func (d *Definition) setTimeout(text string) error {
	var milliseconds int
	err := parseInt("timeout", text, &milliseconds)
	d.Timeout = time.Duration(max(milliseconds, 0)) * time.Millisecond
	return err
}

func parseInt(name, text string, into *int) (err error) {
	if *into, err = strconv.Atoi(strings.TrimSpace(text)); err != nil {
		return fmt.Errorf("%s must be an integer, got %.60q", name, text)
	}
	return nil
}

func parseBool(name, text string, into *bool) error {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "yes", "on":
		*into = true
	case "false", "no", "off":
		*into = false
	default:
		return fmt.Errorf("%s must be true or false, got %.60q", name, text)
	}
	return nil
}
