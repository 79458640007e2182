package node

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

var renamedSettings = []struct{ name, former, value, sameValue, otherValue string }{
	{"min_free_disk", "disk_floor", "1GiB", "1024MiB", "2GiB"},
	{"http_write_timeout", "http_answer_timeout", "1m0s", "60s", "45s"},
	{"compat_subject", "door_caller", "token:a", "token:a", "token:b"},
}

// settingSources lists how each source spells a setting's name, and how it loads name-value pairs.
var settingSources = map[string]struct {
	spell func(Field) string
	build func(*testing.T, map[string]string) Sources
}{
	"flags": {Field.Flag, func(_ *testing.T, values map[string]string) Sources { return Sources{Flags: values} }},
	"environment": {Field.Env, func(_ *testing.T, values map[string]string) (s Sources) {
		for name, value := range values {
			s.Env = append(s.Env, name+"="+value)
		}
		return s
	}},
	"file": {func(f Field) string { return f.Name }, func(t *testing.T, values map[string]string) Sources {
		path := filepath.Join(t.TempDir(), "gesta.yaml")
		text, _ := json.Marshal(values)
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return Sources{File: path}
	}},
}

func TestRenamedSettingsAcceptBothNames(t *testing.T) {
	for kind, source := range settingSources {
		for _, s := range renamedSettings {
			t.Run(kind+"/"+s.name, func(t *testing.T) {
				f, _ := FieldOf(s.name)
				name, former := source.spell(Field{Name: s.name}), source.spell(Field{Name: s.former})
				for _, values := range []map[string]string{{name: s.value}, {former: s.value}, {name: s.value, former: s.sameValue}} {
					if c, err := LoadConfig(source.build(t, values)); err != nil || f.Get(&c) != s.value {
						t.Errorf("%v: got %q, %v", values, f.Get(&c), err)
					}
				}
				_, err := LoadConfig(source.build(t, map[string]string{name: s.value, former: s.otherValue}))
				if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), name) || !strings.Contains(err.Error(), former) {
					t.Errorf("conflicting values: got %v, want an error that names %s and %s", err, name, former)
				}
			})
		}
	}
}

func TestRenamedSettingsFollowSourcePrecedence(t *testing.T) {
	c, err := LoadConfig(Sources{Env: []string{"GESTA_MIN_FREE_DISK=1GiB"}, Flags: map[string]string{"disk-floor": "2GiB"}})
	if err != nil || c.MinFreeDisk != 2<<30 {
		t.Errorf("got %d, %v; want the flag's value", c.MinFreeDisk, err)
	}
}

func TestMachineReadableOutputKeepsFormerSettingNames(t *testing.T) {
	_, err := LoadConfig(Sources{Flags: map[string]string{"min-free-disk": "1"}})
	if err == nil || errs.As(err).Details["field"] != "disk_floor" {
		t.Errorf("got %v, want an error with the field detail disk_floor", err)
	}
	var out bytes.Buffer
	c := DefaultConfig()
	c.logSettings(slog.New(slog.NewJSONHandler(&out, nil)))
	var logged map[string]any
	if err := json.Unmarshal(out.Bytes(), &logged); err != nil {
		t.Fatal(err)
	}
	for _, s := range renamedSettings {
		if logged[s.name] == nil || logged[s.former] != logged[s.name] {
			t.Errorf("logged %s=%v and %s=%v, want both with the same value", s.name, logged[s.name], s.former, logged[s.former])
		}
	}
}
