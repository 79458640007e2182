package readside

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
)

func loadDefinitions(t *testing.T, text string) ([]Definition, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "read-sides.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Definitions(&chiefofstate.ReadSides{Enabled: true, Config: file, Variables: map[string]string{"HOST__ignored": "x", "NONSENSE__X": "y"}})
}

func TestDocuments(t *testing.T) {
	all, err := loadDefinitions(t, `# comment
---
readSideId: READSIDE_1
host: localhost
port: "9010"
---
readSideId: second-1
host: reads
port: 81
protocol: HTTP
useTls: true
timeout: 1500
autoStart: false
enabled: false
failurePolicy: replay_skip
unknown: {of: later releases}
---
`)
	if err != nil || len(all) != 2 {
		t.Fatal(all, err)
	}
	want := Definition{ID: "READSIDE_1", Handler: chiefofstate.Handler{Host: "localhost", Port: 9010}, AutoStart: true, Enabled: true}
	if all[0] != want {
		t.Errorf("%+v", all[0])
	}
	want = Definition{ID: "second-1", Handler: chiefofstate.Handler{Host: "reads", Port: 81, TLS: true, HTTP: true}, Timeout: 1500 * time.Millisecond, Policy: policyReplaySkip}
	if all[1] != want {
		t.Errorf("%+v", all[1])
	}
}

func TestInvalidDefinitions(t *testing.T) {
	const good = "readSideId: a\nhost: h\nport: 1\n"
	for text, wants := range map[string]string{
		"host: h\nport: 1":                            "readSideId",
		"readSideId: a\nport: 1":                      "host",
		"readSideId: a\nhost: h":                      "port",
		"readSideId: -a\nhost: h\nport: 1":            "readSideId",
		"readSideId: a_\nhost: h\nport: 1":            "readSideId",
		"readSideId: a b\nhost: h\nport: 1":           "readSideId",
		"readSideId: a\nhost: h\nport: many":          "port",
		"readSideId: a\nhost: h\nport: 70000":         "port",
		good + "failurePolicy: RETRY":                 "failurePolicy",
		good + "protocol: soap":                       "protocol",
		good + "useTls: maybe":                        "useTls",
		good + "timeout: soon":                        "timeout",
		good + "host: [a]":                            "host",
		"- " + strings.ReplaceAll(good, "\n", "\n  "): "readSideId",
		good + "---\nreadSideId: b":                   "line 5",
	} {
		if _, err := loadDefinitions(t, text); errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), wants) {
			t.Errorf("%s\ngot %v", text, err)
		}
	}
	if _, err := Definitions(&chiefofstate.ReadSides{Enabled: true, Config: filepath.Join(t.TempDir(), "none")}); errs.CodeOf(err) != errs.Invalid {
		t.Errorf("nonexistent path: got %v", err)
	}
	if all, err := Definitions(&chiefofstate.ReadSides{Config: "/none", Variables: map[string]string{"X": "y"}}); err != nil || all != nil {
		t.Errorf("without COS_READ_SIDE_ENABLED: %v %v", all, err)
	}
}

// TestMountedConfigMap reads a directory laid out like a Kubernetes ConfigMap, in which each file appears several times
// and an old version may remain.
func TestMountedConfigMap(t *testing.T) {
	dir := t.TempDir()
	write := func(at, host string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, at)), 0o700); err != nil {
			t.Fatal(err)
		}
		text := "readSideId: " + strings.TrimSuffix(filepath.Base(at), ".yml") + "\nhost: " + host + "\nport: 1\n"
		if err := os.WriteFile(filepath.Join(dir, at), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("..2026_01/one.yml", "old")
	write("..2026_02/one.yml", "new")
	write("..2026_02/two.yml", "new")
	write("more/and/more/three.yml", "new")
	for link, to := range map[string]string{"..data": "..2026_02", "one.yml": "..data/one.yml", "two.yml": "..data/two.yml", "gone.yml": "..data/gone.yml", "loop": "."} {
		if err := os.Symlink(to, filepath.Join(dir, link)); err != nil {
			t.Skip(err) // symlinks are not available everywhere
		}
	}
	all, err := Definitions(&chiefofstate.ReadSides{Enabled: true, Config: dir})
	if err != nil || len(all) != 3 {
		t.Fatal(all, err)
	}
	for _, d := range all {
		if d.Host != "new" {
			t.Errorf("%s is the old one", &d)
		}
	}
}

func TestVariables(t *testing.T) {
	read := func(more ...string) ([]Definition, error) {
		all := map[string]string{"HOST__READSIDE_1": "h", "PORT__READSIDE_1": "9010"}
		for i := 0; i+1 < len(more); i += 2 {
			all[more[i]] = more[i+1]
		}
		return Definitions(&chiefofstate.ReadSides{Enabled: true, Variables: all})
	}
	all, err := read("AUTO_START__READSIDE_1", "yes", "USE_TLS__READSIDE_1", "on", "ENABLED__READSIDE_1", "no", "FAILURE_POLICY__READSIDE_1", "skip")
	want := Definition{ID: "READSIDE_1", Handler: chiefofstate.Handler{Host: "h", Port: 9010}, Enabled: true, Policy: policySkip}
	if err != nil || len(all) != 1 || all[0] != want {
		t.Errorf("%+v %v", all, err)
	}
	all, err = read("AUTO_START__READSIDE_1", "TRUE", "USE_TLS__READSIDE_1", "True", "ENABLED__READSIDE_1", "False", "PROTOCOL__READSIDE_1", "http", "TIMEOUT__READSIDE_1", "10")
	want = Definition{ID: "READSIDE_1", Handler: chiefofstate.Handler{Host: "h", Port: 9010, TLS: true, HTTP: true}, AutoStart: true, Timeout: 10 * time.Millisecond}
	if err != nil || len(all) != 1 || all[0] != want {
		t.Errorf("%+v %v", all, err)
	}
	for _, wrong := range [][]string{{"COLOUR__READSIDE_1", "red"}, {"HOST__a__b", "x"}, {"HOST", "x"}, {"HOST__second", "x"}, {"PORT__READSIDE_1", "x"}, {"FAILURE_POLICY__READSIDE_1", "x"}} {
		if all, err := read(wrong...); errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "COS_READ_SIDE_CONFIG__") {
			t.Errorf("%v: got %v %v", wrong, all, err)
		}
	}
}
