package compat

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestCommands checks that every released command is accepted, with its arguments and flags.
func TestCommands(t *testing.T) {
	t.Parallel()
	holds(t, "commands.json", func(t *testing.T, was map[string]any) any {
		all := map[string]any{}
		for name, recorded := range was {
			all[name] = currentCommand(t, name, object(recorded))
		}
		return all
	})
}

// The metrics are there, with their labels.
func TestMetrics(t *testing.T) {
	holds(t, "metrics.json", func(*testing.T, map[string]any) any { return describedMetrics(t, "../..") })
}

// Settings are taken from files, variables and flags.
func TestSettings(t *testing.T) {
	t.Parallel()
	holds(t, "settings.json", func(t *testing.T, was map[string]any) any {
		return settings(t, current(t), was["given"].(map[string]any))
	})
}

// Commands and requests have the outcomes that they had: exit code or status, and the members of JSON.
func TestSession(t *testing.T) {
	t.Parallel()
	holds(t, "session.json", func(t *testing.T, was map[string]any) any {
		return map[string]any{"session": newSession(t, current(t), inProcess).play(askedOf(t, was))}
	})
}

// The release's own commands get the same from today's server: its client, and its handlers, go on.
func TestOldPrograms(t *testing.T) {
	t.Parallel()
	everyRelease(t, func(t *testing.T, r release) {
		was := r.read(t, "session.json")
		asked := list(was["session"])
		was["session"] = asked[:slices.IndexFunc(asked, func(x any) bool { return object(x)["request"] != nil })] // commands come first
		s := newSession(t, current(t), r.binary(t))
		r.compare(t, was, map[string]any{"session": s.play(askedOf(t, was))})
		for _, x := range s.play([]exchange{run("bench", "execute", "--duration", "1s", "--warmup", "0s"), run("bench", "append", "--duration", "1s", "--warmup", "0s")}) {
			if x.Exit != 0 {
				t.Errorf("gesta %s of %s ends with %d", strings.Join(x.Run, " "), r.name, x.Exit)
			}
		}
	})
}

func askedOf(t *testing.T, was map[string]any) (asked []exchange) {
	text, err := json.Marshal(was["session"])
	must(t, err)
	must(t, json.Unmarshal(text, &asked))
	return asked
}

// holds compares what each release recorded with what is so today.
func holds(t *testing.T, file string, today func(t *testing.T, was map[string]any) any) {
	everyRelease(t, func(t *testing.T, r release) {
		t.Parallel()
		was := r.read(t, file)
		r.compare(t, was, today(t, was))
	})
}

// compare reports what differs, but for what was wrong in the release.
func (r release) compare(t *testing.T, was map[string]any, is any) {
	t.Helper()
	for _, why := range allDiffer("", was, asJSON(t, is)) {
		r.report(t, named(was, why))
	}
}

// report fails the test with an incompatibility, unless corrected.json lists it.
func (r release) report(t *testing.T, difference string) {
	t.Helper()
	for pattern := range r.read(t, "corrected.json") {
		if regexp.MustCompile(pattern).MatchString(difference) {
			return
		}
	}
	t.Errorf("%s\nIf this corrects a fault of %s, add it to %s", difference, r.name, r.path("corrected.json"))
}

// decode reads a recorded JSON file into v.
func (r release) decode(t *testing.T, file string, v any) {
	text, err := os.ReadFile(r.path(file))
	must(t, err)
	must(t, json.Unmarshal(text, v))
}

func (r release) read(t *testing.T, file string) map[string]any {
	text, err := os.ReadFile(r.path(file))
	must(t, err)
	object, err := parse(text)
	must(t, err)
	return object
}

var place = regexp.MustCompile(`^\.session\[(\d+)\]`)

// named puts the command or request where only its number stands.
func named(was map[string]any, why string) string {
	return place.ReplaceAllStringFunc(why, func(at string) string {
		i, err := strconv.Atoi(place.FindStringSubmatch(at)[1])
		if err != nil {
			return at
		}
		x := object(list(was["session"])[i])
		if request, ok := x["request"].(string); ok {
			return request + ": "
		}
		words := []string{"gesta"}
		for _, word := range list(x["run"]) {
			words = append(words, word.(string))
		}
		return strings.Join(words, " ") + ": "
	})
}

func keep(t *testing.T, path string, v any) {
	text, err := json.MarshalIndent(v, "", " ")
	must(t, err)
	must(t, os.WriteFile(path, append(text, '\n'), 0o644))
}

// asJSON is a value as it is read from a file.
func asJSON(t *testing.T, v any) any {
	text, err := json.Marshal(map[string]any{"is": v})
	must(t, err)
	read, err := parse(text)
	must(t, err)
	return read["is"]
}
