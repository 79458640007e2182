package main

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// archive packs a platform's binary with the contents of r.pages, as a zip file for Windows and a tar.gz file
// otherwise.
func (r *release) archive(p platform) error {
	prefix := fmt.Sprintf("gesta-%s-%s-%s/", r.version, p.os, p.arch)
	pack, suffix := writeTarGz, ".tar.gz"
	if p.os == "windows" {
		pack, suffix = writeZip, ".zip"
	}
	f, err := os.Create(r.file("-" + p.os + "-" + p.arch + suffix))
	if err != nil {
		return err
	}
	err = pack(f, r.at, func(add adder) error {
		if err := add(prefix+"gesta"+p.exe(), r.binary(p), 0o755); err != nil {
			return err
		}
		return filepath.WalkDir(r.pages, func(path string, d fs.DirEntry, err error) error {
			name, _ := filepath.Rel(r.pages, path)
			if err != nil || d.IsDir() || strings.HasPrefix(name, "gesta") {
				return err
			}
			return add(prefix+filepath.ToSlash(name), path, 0o644)
		})
	})
	return errors.Join(err, f.Close())
}

// adder adds a file to an archive under the given name.
type adder func(name, file string, mode fs.FileMode) error

func writeTarGz(to io.Writer, at time.Time, files func(adder) error) error {
	compressed := gzip.NewWriter(to)
	archive := tar.NewWriter(compressed)
	err := files(func(name, file string, mode fs.FileMode) error {
		from, err := os.Open(file)
		if err != nil {
			return err
		}
		defer from.Close()
		info, err := from.Stat()
		if err != nil {
			return err
		}
		if err := archive.WriteHeader(&tar.Header{Name: name, Mode: int64(mode), Size: info.Size(), ModTime: at}); err != nil {
			return err
		}
		_, err = io.Copy(archive, from)
		return err
	})
	return errors.Join(err, archive.Close(), compressed.Close())
}

func writeZip(to io.Writer, at time.Time, files func(adder) error) error {
	archive := zip.NewWriter(to)
	err := files(func(name, file string, mode fs.FileMode) error {
		from, err := os.Open(file)
		if err != nil {
			return err
		}
		defer from.Close()
		head := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: at}
		head.SetMode(mode)
		into, err := archive.CreateHeader(head)
		if err != nil {
			return err
		}
		_, err = io.Copy(into, from)
		return err
	})
	return errors.Join(err, archive.Close())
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
