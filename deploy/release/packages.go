package main

import (
	"bytes"
	"compress/gzip"
	"embed"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm"
)

//go:embed files
var packageFiles embed.FS

// pack builds a distribution package. The kind is "deb" or "rpm".
func (r *release) pack(p platform, kind string) error {
	work, err := os.MkdirTemp("", "gesta-package-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	contents, err := r.contents(p, kind, work)
	if err != nil {
		return err
	}
	info := nfpm.WithDefaults(&nfpm.Info{
		Name: "gesta", Arch: p.arch, Platform: "linux", Version: packageVersion(r.version), VersionSchema: "none", Release: "1", MTime: r.at,
		Section: "database", Priority: "optional", License: "Apache-2.0", Homepage: "https://github.com/gesta-db/gesta",
		Maintainer: "Gesta <https://github.com/gesta-db/gesta>", Vendor: "Gesta",
		Description:     "Event-sourcing database in one binary\nGesta stores events in a durable, replicated, append-only log and runs\ncommand handlers against it.",
		DisableGlobbing: true,
		Overridables: nfpm.Overridables{
			Contents: contents,
			Scripts:  nfpm.Scripts{PostInstall: filepath.Join(work, "installed"), PreRemove: filepath.Join(work, "removing"), PostRemove: filepath.Join(work, "removed")},
			RPM:      nfpm.RPM{BuildHost: "localhost", Group: "Applications/Databases"},
		},
	})
	if err := nfpm.PrepareForPackager(info, kind); err != nil {
		return err
	}
	packager, err := nfpm.Get(kind)
	if err != nil {
		return err
	}
	f, err := os.Create(r.file("-" + p.os + "-" + p.arch + "." + kind))
	if err != nil {
		return err
	}
	return errors.Join(packager.Package(info, f), f.Close())
}

var releaseTag = regexp.MustCompile(`^v?([0-9]+\.[0-9]+\.[0-9]+)(?:-(.+))?$`)

// packageVersion converts a version so that package managers order it correctly: v1.2.0-rc1 sorts before v1.2.0, and a
// bare commit before every release.
func packageVersion(version string) string {
	dotted := func(s string) string { return strings.ReplaceAll(s, "-", ".") }
	switch parts := releaseTag.FindStringSubmatch(version); {
	case parts == nil:
		return "0~" + dotted(version)
	case parts[2] == "":
		return parts[1]
	case regexp.MustCompile(`^[0-9]+-g[0-9a-f]+`).MatchString(parts[2]): // commits after a release
		return parts[1] + "+" + dotted(parts[2])
	default:
		return parts[1] + "~" + dotted(parts[2])
	}
}

// contents returns the files of a package. Generated files are written to the directory work.
func (r *release) contents(p platform, kind, work string) (files.Contents, error) {
	names, err := packageFiles.ReadDir("files")
	if err != nil {
		return nil, err
	}
	for _, f := range names {
		text, err := packageFiles.ReadFile("files/" + f.Name())
		if err := errors.Join(err, os.WriteFile(filepath.Join(work, f.Name()), text, 0o755)); err != nil {
			return nil, err
		}
	}
	unit, err := os.ReadFile(filepath.Join(r.root, "deploy/systemd/gesta.service"))
	if err != nil {
		return nil, err
	}
	unit = bytes.ReplaceAll(unit, []byte("/usr/local/bin/"), []byte("/usr/bin/"))
	if err := os.WriteFile(filepath.Join(work, "gesta.service"), unit, 0o644); err != nil {
		return nil, err
	}
	zsh := "/usr/share/zsh/site-functions/_gesta"
	license := "/usr/share/licenses/gesta/LICENSE"
	if kind == "deb" {
		zsh, license = "/usr/share/zsh/vendor-completions/_gesta", "/usr/share/doc/gesta/copyright"
	}
	all := files.Contents{
		packageFile(r.binary(p), "/usr/bin/gesta", 0o755),
		packageFile(filepath.Join(work, "gesta.service"), "/usr/lib/systemd/system/gesta.service", 0o644),
		packageFile(filepath.Join(r.pages, "completions/gesta"), "/usr/share/bash-completion/completions/gesta", 0o644),
		packageFile(filepath.Join(r.pages, "completions/gesta.fish"), "/usr/share/fish/vendor_completions.d/gesta.fish", 0o644),
		packageFile(filepath.Join(r.pages, "completions/_gesta"), zsh, 0o644),
		packageFile(filepath.Join(r.pages, "LICENSE"), license, 0o644),
		packageFile(filepath.Join(r.pages, "LICENSES-OF-PARTS"), "/usr/share/doc/gesta/LICENSES-OF-PARTS", 0o644),
	}
	settings := packageFile(filepath.Join(work, "gesta.env"), "/etc/gesta/gesta.env", 0o600) // it may hold secrets; systemd reads it as root
	settings.Type = files.TypeConfigNoReplace
	pages, err := r.manualPages(work)
	return append(append(all, settings), pages...), err
}

func packageFile(from, to string, mode os.FileMode) *files.Content {
	return &files.Content{Source: from, Destination: to, FileInfo: &files.ContentFileInfo{Mode: mode, Owner: "root", Group: "root"}}
}

// manualPages compresses the man pages, as distributions expect.
func (r *release) manualPages(work string) (files.Contents, error) {
	names, err := os.ReadDir(filepath.Join(r.pages, manDir))
	var all files.Contents
	for _, f := range names {
		text, readErr := os.ReadFile(filepath.Join(r.pages, manDir, f.Name()))
		var b bytes.Buffer
		compressed, _ := gzip.NewWriterLevel(&b, gzip.BestCompression)
		_, writeErr := compressed.Write(text)
		to := filepath.Join(work, f.Name()+".gz")
		err = errors.Join(err, readErr, writeErr, compressed.Close(), os.WriteFile(to, b.Bytes(), 0o644))
		all = append(all, packageFile(to, "/usr/share/man/man1/"+f.Name()+".gz", 0o644))
	}
	return all, err
}
