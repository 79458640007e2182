package conformance

import (
	"embed"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"iter"
	"path"
	"strconv"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

//go:embed scripts/*.txt
var scripts embed.FS

// Script is a sequence of frames to send and results to expect.
type Script struct {
	Name     string
	steps    []step
	requires []string   // the optional commands that the script uses
	sends    []string   // the kinds that the script's actions address
	fields   [][]string // each has a command's name or an event's TYPE/VERSION, followed by the paths that it must declare
}

type step struct {
	line   int
	kind   stepKind
	frame  *gestav1.ServerFrame
	task   uint64
	want   map[string]any
	credit uint64
}

type stepKind uint8

const (
	stepSend stepKind = iota
	stepExpect
	stepCredit
	stepDrain
	stepEnd
)

// Scripts returns the built-in scripts for the kind "account", in the recommended reading order.
func Scripts() ([]Script, error) { return parseAll(scripts, "scripts/*.txt", Parse) }

// parseAll parses the embedded scripts that match a pattern.
func parseAll[S any](files embed.FS, pattern string, parse func(name, text string) (S, error)) ([]S, error) {
	names, err := fs.Glob(files, pattern)
	if err != nil {
		return nil, err
	}
	var all []S
	for _, name := range names {
		text, err := files.ReadFile(name)
		if err != nil {
			return nil, err
		}
		s, err := parse(strings.TrimSuffix(path.Base(name), ".txt"), string(text))
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	return all, nil
}

// scriptLines yields the lines of a script with their numbers, except for blank lines and comments.
func scriptLines(text string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for i, line := range strings.Split(strings.TrimPrefix(text, "\ufeff"), "\n") {
			if line = strings.TrimSpace(line); line != "" && line[0] != '#' && !yield(i+1, line) {
				return
			}
		}
	}
}

// Parse parses a handler script. Errors include the line number.
func Parse(name, text string) (Script, error) {
	s := Script{Name: name}
	for number, line := range scriptLines(text) {
		if command, ok := strings.CutPrefix(line, "requires "); ok {
			s.requires = append(s.requires, strings.TrimSpace(command))
			continue
		}
		if kind, ok := strings.CutPrefix(line, "sends "); ok {
			s.sends = append(s.sends, strings.TrimSpace(kind))
			continue
		}
		if words, ok := strings.CutPrefix(line, "fields "); ok {
			s.fields = append(s.fields, strings.Fields(words))
			continue
		}
		st, err := parseStep(line)
		if err != nil {
			return s, fmt.Errorf("%s:%d: %w", name, number, err)
		}
		st.line = number
		s.steps = append(s.steps, st)
	}
	if n := len(s.steps); n == 0 || s.steps[n-1].kind < stepDrain {
		s.steps = append(s.steps, step{kind: stepEnd})
	}
	return s, nil
}

func parseStep(line string) (st step, err error) {
	word, rest, _ := strings.Cut(line, " ")
	switch word {
	case ">":
		st.frame, err = parseFrame(rest)
	case "<":
		st.kind = stepExpect
		if err = json.Unmarshal([]byte(rest), &st.want); err == nil {
			id, ok := st.want["task_id"].(float64)
			if st.task = uint64(id); !ok {
				err = fmt.Errorf("result requires task_id")
			}
		}
	case "credit":
		st.kind = stepCredit
		st.credit, err = strconv.ParseUint(strings.TrimSpace(rest), 10, 64)
	case "drain":
		st.kind = stepDrain
	case "end":
		st.kind = stepEnd
	default:
		err = fmt.Errorf("unknown script keyword %.20q", word)
	}
	return st, err
}

func parseFrame(text string) (*gestav1.ServerFrame, error) {
	var v any
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber() // preserve 64-bit integers
	if err := d.Decode(&v); err != nil {
		return nil, err
	}
	frame := &gestav1.ServerFrame{}
	return frame, fromJSON(v, frame)
}

// toBytes replaces the values of "data" members with the base64 strings that protojson expects.
func toBytes(v any) error {
	switch v := v.(type) {
	case []any:
		for _, one := range v {
			if err := toBytes(one); err != nil {
				return err
			}
		}
	case map[string]any:
		for name, one := range v {
			if name != "data" {
				if err := toBytes(one); err != nil {
					return err
				}
				continue
			}
			if raw, ok := one.(map[string]any); ok && len(raw) == 1 && raw["base64"] != nil {
				v[name] = raw["base64"]
				continue
			}
			data, err := json.Marshal(one)
			if err != nil {
				return err
			}
			v[name] = base64.StdEncoding.EncodeToString(data)
		}
	}
	return nil
}

// fromBytes reverses toBytes. Bytes that contain JSON are shown as JSON.
func fromBytes(v any) {
	switch v := v.(type) {
	case []any:
		for _, one := range v {
			fromBytes(one)
		}
	case map[string]any:
		for name, one := range v {
			text, isText := one.(string)
			if name != "data" || !isText {
				fromBytes(one)
				continue
			}
			var inner any
			if data, err := base64.StdEncoding.DecodeString(text); err == nil && json.Unmarshal(data, &inner) == nil {
				v[name] = inner
			} else {
				v[name] = map[string]any{"base64": text}
			}
		}
	}
}
