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
	replay(t, "session.json", newSession, inProcess)
}

// replay plays a recorded script of the previous release against the current server. program runs the commands.
func replay(t *testing.T, file string, open sessionOpener, program string) {
	compareSession(t, previous.read(t, file), open(t, current(t), program))
}

// TestOldPrograms runs the previous release's command line, including its client and handlers, against the current server.
func TestOldPrograms(t *testing.T) {
	t.Parallel()
	was, old := previous.read(t, "session.json"), previous.binary(t)
	script := list(was["session"])
	was["session"] = script[:slices.IndexFunc(script, func(x any) bool { return object(x)["request"] != nil })] // commands come first
	s := newSession(t, current(t), old)
	compareSession(t, was, s)
	for _, x := range s.runScript([]exchange{run("bench", "execute", "--duration", "1s", "--warmup", "0s"), run("bench", "append", "--duration", "1s", "--warmup", "0s")}) {
		if x.Exit != 0 {
			t.Errorf("gesta %s of %s exited with %d", strings.Join(x.Run, " "), previous.name, x.Exit)
		}
	}
}

func scriptOf(t *testing.T, was map[string]any) (script []exchange) {
	text, err := json.Marshal(was["session"])
	must(t, err)
	must(t, json.Unmarshal(text, &script))
	return script
}

// checkRecorded compares a recorded file of the previous release with the current result.
func checkRecorded(t *testing.T, file string, today func(t *testing.T, was map[string]any) any) {
	was := previous.read(t, file)
	compare(t, was, today(t, was))
}

// compare reports every incompatibility that is not allowed.
func compare(t *testing.T, was map[string]any, is any) {
	t.Helper()
	for _, reason := range differences("", was, asJSON(t, is)) {
		report(t, withExchangeName(was, reason))
	}
}

// compareSession replays a recorded session and compares the results. It does not wait for a status to lose a difference
// that is allowed.
func compareSession(t *testing.T, was map[string]any, s *session) {
	t.Helper()
	accepts := func(difference string) bool { return isAllowed(withExchangeName(was, difference)) }
	compare(t, was, map[string]any{"session": s.runAccepting(scriptOf(t, was), accepts)})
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
