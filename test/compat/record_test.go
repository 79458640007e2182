package compat

import (
	"errors"
	"flag"
	"os"
	"testing"
)

var record = flag.String("record", "", "a tag or commit: record it in testdata as a release that later ones are held to")

// TestRecord records a release from its own source and binary. Each part is a subtest, which -run can select.
func TestRecord(t *testing.T) {
	if *record == "" {
		t.Skip("it records a release, with -record TAG")
	}
	r := release{*record}
	if _, err := os.Stat(r.path("corrected.json")); os.IsNotExist(err) {
		must(t, os.MkdirAll(r.path(""), 0o755))
		keep(t, r.path("corrected.json"), map[string]string{})
	}
	session := func(file string, script []exchange) func(*testing.T) {
		return func(t *testing.T) {
			keep(t, r.path(file), recordSession(t, script, func() *session { return newSession(t, r.binary(t), r.binary(t)) }))
		}
	}
	for name, part := range map[string]func(*testing.T){
		"api":       func(t *testing.T) { recordAPI(t, r.source(t), r.path("api")) },
		"commands":  func(t *testing.T) { keep(t, r.path("commands.json"), commands(t, r.binary(t))) },
		"settings":  func(t *testing.T) { keep(t, r.path("settings.json"), settings(t, r.binary(t), given)) },
		"session":   session("session.json", asked),
		"resources": session("resources.json", resourceScript),
		"metrics":   func(t *testing.T) { keep(t, r.path("metrics.json"), describedMetrics(t, r.source(t))) },
		"folders":   func(t *testing.T) { recordFolders(t, r.binary(t), r.path("folders")) },
		"stored":    func(t *testing.T) { recordStored(t, r) },
		"names": func(t *testing.T) {
			tree := loadSource(t, r.source(t))
			keep(t, r.path("members.json"), jsonStructs(t, tree))
			keep(t, r.path("literals.json"), frozenLiterals(tree))
		},
	} {
		t.Run(name, part)
	}
}

func errorsOf(list ...error) error { return errors.Join(list...) }
