package compat

import (
	"archive/tar"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/test/testbin"
)

// source extracts a release's source from the Git history into a temporary directory.
func (r release) source(t *testing.T) string {
	t.Helper()
	r.requireHistory(t)
	dir := t.TempDir()
	archive := exec.CommandContext(t.Context(), "git", "archive", "--format=tar", r.name+":./")
	archive.Dir, archive.Stderr = "../..", os.Stderr
	out, err := archive.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := archive.Start(); err != nil {
		t.Fatal(err)
	}
	if err := errorsOf(unpack(tar.NewReader(out), dir), archive.Wait()); err != nil {
		t.Fatalf("the source of %s: %v", r.name, err)
	}
	return dir
}

// requireHistory skips the test unless it may build the release, and fails it if the release is not in the Git history.
func (r release) requireHistory(t *testing.T) {
	t.Helper()
	if !*runsPrevious && *record == "" {
		t.Skip("requires -previous-release (make test-previous): builds the previous release")
	}
	lookup := exec.CommandContext(t.Context(), "git", "rev-parse", "--verify", "--quiet", r.name+"^{commit}")
	lookup.Dir = "../.."
	if lookup.Run() != nil {
		t.Fatalf("the release %s cannot be built because its commit is not in the Git history; use a full clone", r.name)
	}
}

// binary returns the path of the release's gesta.
func (r release) binary(t *testing.T) string {
	t.Helper()
	r.requireHistory(t)
	return testbin.Released(t, r.name)
}

// unpack extracts an archive into a directory. Trailing zeros in a file take no disk space.
func unpack(files *tar.Reader, dir string) error {
	for {
		h, err := files.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		path := filepath.Join(dir, filepath.FromSlash(h.Name))
		switch h.Typeflag {
		case tar.TypeDir:
			err = os.MkdirAll(path, 0o755)
		case tar.TypeReg:
			err = unpackFile(files, path, h)
		}
		if err != nil {
			return err
		}
	}
}

func unpackFile(from io.Reader, path string, h *tar.Header) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_EXCL, h.FileInfo().Mode().Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(f, from)
	return errorsOf(err, f.Close())
}
