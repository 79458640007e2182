package compat

import (
	"os"
	"path/filepath"
	"testing"
)

// release is a release with a directory in testdata. Its name is a Git tag or commit.
type release struct{ name string }

func (r release) path(name string) string { return filepath.Join("testdata", r.name, name) }

// predatesResources reports whether the release lacks resources, access control, imported histories and deletion
// (feature levels 3 and higher).
func (r release) predatesResources() bool { return r.name == "956b377" }

func forEachRelease(t *testing.T, check func(*testing.T, release)) {
	dirs, err := os.ReadDir("testdata")
	if err != nil || len(dirs) == 0 {
		t.Fatal("there is no release under testdata: ", err)
	}
	for _, f := range dirs {
		t.Run(f.Name(), func(t *testing.T) { check(t, release{f.Name()}) })
	}
}

// forEachReleaseWithResources is forEachRelease for the parts that are not recorded for releases without resources.
func forEachReleaseWithResources(t *testing.T, check func(*testing.T, release)) {
	forEachRelease(t, func(t *testing.T, r release) {
		if !r.predatesResources() {
			check(t, r)
		}
	})
}
