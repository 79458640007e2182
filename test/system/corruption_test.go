package system

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/client"
)

func TestCorruptViewsAreRebuilt(t *testing.T) {
	onOneNode(t, func(t *testing.T, s *system) {
		s.take(step{"register", "ann", "a@example.com"})
		s.take(step{"post", "ann", "r-1"})
		for _, what := range corruptions {
			before := s.cluster.Running()[0].Node
			s.take(step{"corrupt-views", what})
			if what == "running" && s.cluster.Running()[0].Node != before {
				t.Error("the node found the corruption only after a restart")
			}
		}
		s.take(step{"erase-owner", "ann", "now"})
	})
}

var corruptions = []string{"running", "stopped", "sums"}

// corruptViews flips a bit in each page of the first node's views, or in each of their checksums, and waits until the
// node reports that. A running node has the checksums in memory, so those are changed only while it is stopped.
func (s *system) corruptViews(what string) {
	n := s.cluster.Running()[0]
	dir := filepath.Join(n.Config.Data, "views")
	databases, err := filepath.Glob(filepath.Join(dir, "*.db"))
	s.must(err)
	isReplaced := func() error {
		if _, err := os.Stat(databases[0]); err == nil {
			return errors.New("the corrupt file is still in use")
		}
		return nil
	}
	if what != "running" {
		s.cluster.Crash(n.Name)
	}
	synctest.Wait() // until nothing writes to the files
	if what == "sums" {
		s.flipBits(what, filepath.Join(dir, "*.crc"), 4)
	} else {
		s.flipBits(what, filepath.Join(dir, "*.db"), 4096)
		s.flipBits(what, filepath.Join(dir, "*.db-wal"), 4096)
	}
	if what == "running" {
		s.rebuildViews() // which makes the node read pages that it had cached
		if eventually(isReplaced) != nil {
			// The node has replaced the pages from its cache, and cannot report what it has never read.
			s.corruptViews("stopped")
			return
		}
	} else {
		s.restart(n.Name)
	}
	s.await("the report of the corruption", func() error {
		if err := isReplaced(); err != nil {
			return err
		}
		problems, err := s.admin.Problems(s.t.Context())
		isReport := func(p client.Problem) bool { return p.Code == "view_corrupt" && p.Subject == n.Name }
		if err == nil && !slices.ContainsFunc(problems, isReport) {
			return errors.New("the corruption is not a problem")
		}
		return err
	})
	s.awaitRecovery()
}

// flipBits changes the last byte of each part of a given size, in the files that match a pattern.
func (s *system) flipBits(what, pattern string, size int) {
	paths, err := filepath.Glob(pattern)
	s.must(err)
	for _, path := range paths {
		content, err := os.ReadFile(path)
		s.must(err)
		for i := size - 1; i < len(content); i += size {
			content[i] ^= 1 << slices.Index(corruptions, what) // another kind does not undo the change
		}
		s.must(os.WriteFile(path, content, 0o600))
	}
}
