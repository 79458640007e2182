package compat

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestStoredLevel10 opens a data directory in which the release stored a started build, and restores its backup. The
// current code must return what the release did, and the build must start again without changing anything.
func TestStoredLevel10(t *testing.T) {
	testkit.Slow(t, "restores a backup")
	t.Parallel()
	forEachReleaseThat(t, release.hasBuilds, func(t *testing.T, r release) {
		for name, open := range level10Openers(r) {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				s := open(t, current(t), inProcess)
				compareSession(t, r.read(t, "level10-"+name+".json"), s)
				useLevel10(t, s)
				s.stopAndCheck(t)
			})
		}
	})
}

func level10Openers(r release) map[string]sessionOpener {
	return map[string]sessionOpener{
		"stored": func(t *testing.T, server, program string) *session {
			dir := r.unpack(t, "level10.tar.gz")
			s := openSession(t, server, program, dir, smallSegments...)
			s.serveTallies()
			expectQuery(t, dial(t, s.p.grpc), "", "select Sum from sums_history order by _from", "[[1] [2] [11]]")
			return s
		},
		"restored": func(t *testing.T, server, program string) *session {
			return openRestored(t, r.path("level10-backup.tar.gz"), server, program, "latest")
		},
	}
}

// retypedTally has another state than tally, under the same state version.
var retypedTally = &client.Entity[struct{ Total string }, add, added]{
	Kind: tally.Kind, Commands: tally.Commands, Events: tally.Events,
	StateType: tally.StateType, StateVersion: tally.StateVersion,
	Decide: func(struct{ Total string }, add, *client.About) (client.Decision[added], error) {
		return client.Decision[added]{}, nil
	},
	Fold: func(s struct{ Total string }, _ added) struct{ Total string } { return s },
}

// useLevel10 checks the recorded types, restarts the build, and uses its views and its constraint.
func useLevel10(t *testing.T, s *session) {
	if _, err := s.startBuild(retypedTally, ""); client.CodeOf(err) != client.CodeInvalid {
		t.Errorf("starting a build that contradicts the recorded types: got %v, want invalid", err)
	}

	before := gesta(t, s.p.grpc, "", "get", "-o", "json")
	c, err := s.startBuild(tally, buildResources)
	must(t, err)
	if after := gesta(t, s.p.grpc, "", "get", "-o", "json"); after != before {
		t.Errorf("restarting the build changed the resources from\n%s\nto\n%s", before, after)
	}

	if _, err := tally.Send(t.Context(), c, "dan", add{11}, "duplicate"); client.CodeOf(err) != client.CodeRejected {
		t.Errorf("claiming a stored value: got %v, want a rejection", err)
	}
	_, err = tally.Send(t.Context(), c, "bob", add{1}, "released")
	must(t, err)
	expectQuery(t, c, "", "select key, Sum from sums order by key", "[[ann 11] [bob 3]]")
	expectQuery(t, c, "", "select part from parts_history where key = 'bob' order by _from, item_index", "[[7] [2] [1]]")
	must(t, c.Close())
}

// recordLevel10 has the release fill a data directory and back it up. It then records what the release reads from a
// copy of each, and checks that the release itself meets the expectations of useLevel10.
func recordLevel10(t *testing.T, r release) {
	old := r.binary(t)
	if !t.Run("fill", func(t *testing.T) { fillLevel10(t, r) }) {
		return
	}
	for name, open := range level10Openers(r) {
		t.Run(name, func(t *testing.T) {
			recorded := recordSession(t, readLevel10, func() *session { return open(t, old, old) })
			saveJSON(t, r.path("level10-"+name+".json"), recorded)
			s := open(t, old, old)
			s.mustPlay(readLevel10)
			useLevel10(t, s)
		})
	}
}

func fillLevel10(t *testing.T, r release) {
	dir, repository, secrets := t.TempDir(), t.TempDir(), t.TempDir()
	writeSecret(t, secrets)
	s := openSession(t, r.binary(t), r.binary(t), dir, slices.Concat([]string{"--secrets", secrets}, smallSegments)...)
	c, err := s.startBuild(tally, buildResources)
	must(t, err)
	const backup = "{kind: backup, name: local, to: {directory: %q}, encryption: {key: {secret: key}}}"
	s.mustPlay(slices.Concat(level10Events, readLevel10, []exchange{
		apply(fmt.Sprintf(backup, repository), ""),
		command("backup create last"),
		command("delete backup local"),
	}))
	must(t, c.Close())
	s.p.stop(t)
	saveArchive(t, r.path("level10"), dir)
	saveArchive(t, r.path("level10-backup"), repository)
}
