package compat

import (
	"errors"
	"flag"
	"os"
	"testing"
)

var record = flag.String("record", "", "a tag or commit: record it in testdata as a compatibility baseline")

// TestRecord records a release from its own source and binary. Each part is a subtest, which -run can select.
func TestRecord(t *testing.T) {
	if *record == "" {
		t.Skip("requires -record TAG")
	}
	r := release{*record}
	if _, err := os.Stat(r.path("corrected.json")); os.IsNotExist(err) {
		must(t, os.MkdirAll(r.path(""), 0o755))
		saveJSON(t, r.path("corrected.json"), map[string]string{})
	}
	session := func(file string, script []exchange) func(*testing.T) {
		return func(t *testing.T) {
			saveJSON(t, r.path(file), recordSession(t, script, func() *session { return newSession(t, r.binary(t), r.binary(t)) }))
		}
	}
	for name, part := range map[string]func(*testing.T){
		"api":       func(t *testing.T) { recordAPI(t, r.source(t), r.path("api")) },
		"commands":  func(t *testing.T) { saveJSON(t, r.path("commands.json"), commands(t, r.binary(t))) },
		"settings":  func(t *testing.T) { saveJSON(t, r.path("settings.json"), settings(t, r.binary(t), givenSettings)) },
		"session":   session("session.json", sessionScript),
		"resources": session("resources.json", resourceScript),
		"metrics":   func(t *testing.T) { saveJSON(t, r.path("metrics.json"), describedMetrics(t, r.source(t))) },
		"folders":   func(t *testing.T) { recordDataDirs(t, r.binary(t), r.path("folders")) },
		"stored":    func(t *testing.T) { recordStored(t, r) },
		"names": func(t *testing.T) {
			tree := loadSource(t, r.source(t))
			saveJSON(t, r.path("members.json"), jsonStructs(t, tree))
			saveJSON(t, r.path("literals.json"), frozenLiterals(tree))
		},
	} {
		t.Run(name, part)
	}
}

func errorsOf(list ...error) error { return errors.Join(list...) }
