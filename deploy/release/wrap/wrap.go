// Package wrap packs the server's binary into Python wheels and npm packages. Installing them runs no script and
// downloads no binary.
//
// It depends only on the standard library, so that `make packages` does not compile the dependencies of the release
// command.
package wrap

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gesta-db/gesta/deploy/release/archive"
)

const (
	summary  = "The server and command line of Gesta, an event-sourcing database"
	homepage = "https://github.com/gesta-db/gesta"
	license  = "Apache-2.0"
)

// platform has the names that pip and npm use for a platform.
type platform struct {
	wheelTags []string
	os, cpu   string // Node's process.platform and process.arch
	program   string
}

// platforms is indexed by GOOS/GOARCH. The Linux binaries are static, so one wheel serves glibc and musl. Go requires
// macOS 12.
var platforms = map[string]platform{
	"linux/amd64":   {linuxTags("x86_64"), "linux", "x64", "gesta"},
	"linux/arm64":   {linuxTags("aarch64"), "linux", "arm64", "gesta"},
	"darwin/amd64":  {[]string{"macosx_12_0_x86_64"}, "darwin", "x64", "gesta"},
	"darwin/arm64":  {[]string{"macosx_12_0_arm64"}, "darwin", "arm64", "gesta"},
	"windows/amd64": {[]string{"win_amd64"}, "win32", "x64", "gesta.exe"},
}

func linuxTags(machine string) []string {
	return []string{"manylinux2014_" + machine, "manylinux_2_17_" + machine, "musllinux_1_1_" + machine}
}

// Binary is the server's executable for one platform.
type Binary struct {
	Platform string // GOOS/GOARCH
	File     string
}

// Packages describes the packages to write. Their version is the one in the file VERSION, like that of the SDKs.
type Packages struct {
	Root     string // Gesta's source directory
	To       string // output directory
	Binaries []Binary
	Licenses []string  // files to include with each binary
	At       time.Time // modification time of every packaged file
	Local    bool      // the npm packages will be installed from their files, not from a registry
}

// Write writes a wheel and an npm package for each binary, and the npm launcher. It returns the names of the files.
func (p Packages) Write() ([]string, error) {
	version, err := os.ReadFile(filepath.Join(p.Root, "VERSION"))
	if err != nil {
		return nil, err
	}
	w := &writer{Packages: p, version: strings.TrimSpace(string(version))}
	for _, binary := range p.Binaries {
		target, ok := platforms[binary.Platform]
		if !ok {
			return nil, fmt.Errorf("pip and npm packages are not available for %s; use the binary itself", binary.Platform)
		}
		if err := w.writeWheel(target, binary.File); err != nil {
			return nil, err
		}
		if err := w.writeNpmBinary(target, binary.File); err != nil {
			return nil, err
		}
	}
	if err := w.writeNpmLauncher(); err != nil {
		return nil, err
	}
	return w.names, nil
}

// writer holds the state of one call of Write.
type writer struct {
	Packages
	version string
	names   []string // files created so far
}

// format is archive.WriteZip or archive.WriteTarGz.
type format func(to io.Writer, at time.Time, files func(archive.Adder) error) error

func (w *writer) create(name string, write format, files func(archive.Adder) error) error {
	f, err := os.Create(filepath.Join(w.To, name))
	if err != nil {
		return err
	}
	w.names = append(w.names, name)
	return errors.Join(write(f, w.At, files), f.Close())
}

// addLicenses adds the licenses to a directory of an archive.
func (w *writer) addLicenses(add archive.Adder, dir string) error {
	for _, file := range w.Licenses {
		if err := add.Copy(dir+"/"+filepath.Base(file), file, 0o644); err != nil {
			return err
		}
	}
	return nil
}
