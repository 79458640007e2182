package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/deploy/release/archive"
)

// archive packs a platform's binary with the contents of r.pages, as a zip file for Windows and a tar.gz file
// otherwise.
func (r *release) archive(p platform) error {
	prefix := fmt.Sprintf("gesta-%s-%s-%s/", r.version, p.os, p.arch)
	pack, suffix := archive.WriteTarGz, ".tar.gz"
	if p.os == "windows" {
		pack, suffix = archive.WriteZip, ".zip"
	}
	f, err := os.Create(r.file("-" + p.os + "-" + p.arch + suffix))
	if err != nil {
		return err
	}
	err = pack(f, r.at, func(add archive.Adder) error {
		if err := add.Copy(prefix+"gesta"+p.exe(), r.binary(p), 0o755); err != nil {
			return err
		}
		return filepath.WalkDir(r.pages, func(path string, d fs.DirEntry, err error) error {
			name, _ := filepath.Rel(r.pages, path)
			if err != nil || d.IsDir() || strings.HasPrefix(name, "gesta") {
				return err
			}
			return add.Copy(prefix+filepath.ToSlash(name), path, 0o644)
		})
	})
	return errors.Join(err, f.Close())
}

// checksums writes the checksums of all release files. It is the last step of a release.
func (r *release) checksums() error {
	var lines strings.Builder
	for _, name := range r.names {
		f, err := os.Open(filepath.Join(r.to, name))
		if err != nil {
			return err
		}
		sum := sha256.New()
		_, err = io.Copy(sum, f)
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
		fmt.Fprintf(&lines, "%x  %s\n", sum.Sum(nil), name)
	}
	return os.WriteFile(filepath.Join(r.to, "SHA256SUMS"), []byte(lines.String()), 0o644)
}
