package compat

import (
	"context"
	"errors"
	"flag"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cluster/meta"
)

var (
	record       = flag.String("record", "", "a tag or commit: record it in testdata as a compatibility baseline")
	runsPrevious = flag.Bool("previous-release", false, "also run the tests that build the previous release")
)

// release is a release with a directory in testdata.
type release struct {
	name  string // a Git tag or commit
	level uint32 // the highest feature level that it supports
}

// releases lists the recorded releases, newest first.
var releases = []release{
	{"e67f34024", 11},
	release06,
	release05,
	{"32ad92ea", 8},
	{"10b97c4e", 7},
	{"a99c56c", 5},
	release01,
}

// The releases that some tests need in particular.
var (
	previous  = releases[0]
	release06 = release{"4a624e5a0", 10}
	release05 = release{"804d742c", 9}
	release01 = release{"956b377", 2}
)

func (r release) path(name string) string { return filepath.Join("testdata", r.name, name) }

// unpack extracts one of the release's archives into a temporary directory.
func (r release) unpack(t *testing.T, archive string) (dir string) {
	dir = t.TempDir()
	unpackArchive(t, r.path(archive), dir)
	return dir
}

// open starts the current code on the data directory in one of the release's archives.
func (r release) open(t *testing.T, archive string) *session {
	return openSession(t, current(t), inProcess, r.unpack(t, archive), smallSegments...)
}

// hasResources reports whether the release has resources, access control, imported histories and deletion.
func (r release) hasResources() bool { return r.level >= 5 }

// hasActions reports whether the release has actions and timers, mirrors and backups.
func (r release) hasActions() bool { return r.level >= 7 }

// hasViews reports whether the release has views, SQL, transactions and append conditions.
func (r release) hasViews() bool { return r.level >= 8 }

// hasDeployments reports whether the release has compression, history, unique constraints, ownership and auditing.
func (r release) hasDeployments() bool { return r.level >= 9 }

// hasBuilds reports whether the release has started builds, coverage records and the causes of erasures.
func (r release) hasBuilds() bool { return r.level >= 10 }

// hasSummaries reports whether the release has the summaries of views.
func (r release) hasSummaries() bool { return r.level >= 11 }

// forEachReleaseThat runs check as a subtest for each release that has a feature.
func forEachReleaseThat(t *testing.T, has func(release) bool, check func(*testing.T, release)) {
	for _, r := range releases {
		if has(r) {
			t.Run(r.name, func(t *testing.T) { check(t, r) })
		}
	}
}

func anyRelease(release) bool { return true }

// awaitLevel waits until the cluster has a feature level.
func awaitLevel(t *testing.T, c *client.Client, want uint32) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	var level uint32
	until(t, ctx, "the feature level has risen", func() bool {
		status, err := c.Cluster(ctx)
		level = status.Feature
		return err == nil && level >= want
	})
	if level != want {
		t.Errorf("the feature level is %d, want %d", level, want)
	}
}

// awaitUpgrade waits until the cluster has adopted the current feature level.
func awaitUpgrade(t *testing.T, c *client.Client) {
	t.Helper()
	awaitLevel(t, c, meta.MaxFeatureLevel)
}

func errorsOf(list ...error) error { return errors.Join(list...) }
