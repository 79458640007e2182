package compat

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestCommands checks that every released command is accepted, with its arguments and flags.
func TestCommands(t *testing.T) {
	testkit.Slow(t, "parses the help of every command")
	t.Parallel()
	checkRecorded(t, "commands.json", func(t *testing.T, was map[string]any) any {
		all := map[string]any{}
		for name, recorded := range was {
			all[name] = currentCommand(t, name, object(recorded))
		}
		return all
	})
}

// TestMetrics checks that every released metric still exists with its labels.
func TestMetrics(t *testing.T) {
	checkRecorded(t, "metrics.json", func(*testing.T, map[string]any) any { return describedMetrics(t, "../..") })
}

// TestSettings checks that every released setting is accepted from a file, a variable and a flag.
func TestSettings(t *testing.T) {
	t.Parallel()
	checkRecorded(t, "settings.json", func(t *testing.T, was map[string]any) any {
		return settings(t, current(t), was["given"].(map[string]any))
	})
}

// TestSession checks that commands and requests return the recorded exit codes, statuses and JSON members.
func TestSession(t *testing.T) {
	testkit.Slow(t, "runs hundreds of commands")
	t.Parallel()
	forEachRelease(t, replay("session.json", newSession))
}

// replay returns a check that plays a release's recorded script with the current code. Releases that were recorded
// with the same script share one run, so the check must not run in parallel.
func replay(file string, open sessionOpener) func(*testing.T, release) {
	played := map[string][]exchange{}
	return func(t *testing.T, r release) {
		was := r.read(t, file)
		script, key := scriptOf(t, was), ""
		for _, x := range script {
			key += jsonText([]any{x.Run, x.Input, x.Request, x.Header, x.Until, x.Save})
		}
		if played[key] == nil {
			played[key] = r.play(t, was, open(t, current(t), inProcess))
		}
		r.compare(t, was, map[string]any{"session": played[key]})
	}
}

// replayWithOldClient returns a check that plays a release's recorded script with its own command line against the
// current server.
func replayWithOldClient(file string, open sessionOpener) func(*testing.T, release) {
	return func(t *testing.T, r release) {
		t.Parallel()
		was, old := r.read(t, file), r.binary(t)
		r.compareSession(t, was, open(t, current(t), old))
	}
}

// TestOldPrograms runs the release's command line, including its client and handlers, against the current server.
func TestOldPrograms(t *testing.T) {
	t.Parallel()
	forEachRelease(t, func(t *testing.T, r release) {
		t.Parallel()
		was, old := r.read(t, "session.json"), r.binary(t)
		script := list(was["session"])
		was["session"] = script[:slices.IndexFunc(script, func(x any) bool { return object(x)["request"] != nil })] // commands come first
		s := newSession(t, current(t), old)
		r.compareSession(t, was, s)
		for _, x := range s.runScript([]exchange{run("bench", "execute", "--duration", "1s", "--warmup", "0s"), run("bench", "append", "--duration", "1s", "--warmup", "0s")}) {
			if x.Exit != 0 {
				t.Errorf("gesta %s of %s exited with %d", strings.Join(x.Run, " "), r.name, x.Exit)
			}
		}
	})
}

func scriptOf(t *testing.T, was map[string]any) (script []exchange) {
	text, err := json.Marshal(was["session"])
	must(t, err)
	must(t, json.Unmarshal(text, &script))
	return script
}

// checkRecorded compares a recorded file of each release with the current result.
func checkRecorded(t *testing.T, file string, today func(t *testing.T, was map[string]any) any) {
	forEachRelease(t, func(t *testing.T, r release) {
		t.Parallel()
		was := r.read(t, file)
		r.compare(t, was, today(t, was))
	})
}

// compare reports every incompatibility that is not a listed correction.
func (r release) compare(t *testing.T, was map[string]any, is any) {
	t.Helper()
	for _, reason := range differences("", was, asJSON(t, is)) {
		r.report(t, withExchangeName(was, reason))
	}
}

// compareSession replays a recorded session and compares the results.
func (r release) compareSession(t *testing.T, was map[string]any, s *session) {
	t.Helper()
	r.compare(t, was, map[string]any{"session": r.play(t, was, s)})
}

// play replays a recorded session. It does not wait for a status to lose a difference that is a listed correction.
func (r release) play(t *testing.T, was map[string]any, s *session) []exchange {
	isCorrected := func(difference string) bool { return r.isCorrected(t, withExchangeName(was, difference)) }
	return s.runAccepting(scriptOf(t, was), isCorrected)
}

// isCorrected reports whether corrected.json lists a difference.
func (r release) isCorrected(t *testing.T, difference string) bool {
	for pattern := range r.read(t, "corrected.json") {
		if regexp.MustCompile(pattern).MatchString(difference) {
			return true
		}
	}
	return false
}

// report fails the test with an incompatibility, unless corrected.json lists it.
func (r release) report(t *testing.T, difference string) {
	t.Helper()
	if r.isCorrected(t, difference) {
		return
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

var exchangeIndex = regexp.MustCompile(`^\.session\[(\d+)\]`)

// withExchangeName replaces the index of an exchange in a message with its command or request.
func withExchangeName(was map[string]any, reason string) string {
	return exchangeIndex.ReplaceAllStringFunc(reason, func(at string) string {
		i, err := strconv.Atoi(exchangeIndex.FindStringSubmatch(at)[1])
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

func saveJSON(t *testing.T, path string, v any) {
	text, err := json.MarshalIndent(v, "", " ")
	must(t, err)
	must(t, os.WriteFile(path, append(text, '\n'), 0o644))
}

// asJSON returns v after a round trip through JSON.
func asJSON(t *testing.T, v any) any {
	text, err := json.Marshal(map[string]any{"is": v})
	must(t, err)
	read, err := parse(text)
	must(t, err)
	return read["is"]
}
