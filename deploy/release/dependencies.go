package main

import (
	"bytes"
	"debug/buildinfo"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/CycloneDX/cyclonedx-go"
	"github.com/google/licensecheck"
)

// dependency is a module that is linked into the binaries, or a library of the web console.
type dependency struct {
	Path, Version, Sum string
	Dir                string // source directory
	license            []byte // contents of the license and notice files
	ids                []string
	npm                bool
}

var (
	licenseFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|patents)([-._].*)?$`)
	noticeFile  = regexp.MustCompile(`(?i)^(notice|patents)`)
)

// dependencies returns the modules listed in the build information of all binaries, Go itself, and the web
// console's libraries.
func (r *release) dependencies(all []platform) ([]dependency, error) {
	needed := map[string]bool{}
	var golang string
	for _, p := range all {
		info, err := buildinfo.ReadFile(r.binary(p))
		if err != nil {
			return nil, err
		}
		golang = info.GoVersion
		for _, m := range info.Deps {
			needed[effectiveModule(m).Path+"@"+effectiveModule(m).Version] = true
		}
	}
	args := []string{"mod", "download", "-json"}
	for m := range needed {
		args = append(args, m)
	}
	slices.Sort(args[3:])
	cmd := exec.Command("go", args...)
	cmd.Dir, cmd.Stderr = r.root, os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go mod download: %w", err)
	}
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return nil, err
	}
	parts := []dependency{{Path: "std", Version: strings.TrimPrefix(golang, "go"), Dir: strings.TrimSpace(string(root))}}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var one dependency
		if err := d.Decode(&one); err != nil {
			return nil, err
		}
		parts = append(parts, one)
	}
	for i := range parts {
		err = errors.Join(err, parts[i].readLicense())
	}
	libraries, consoleErr := consoleLibraries(r.root)
	return append(parts, libraries...), errors.Join(err, consoleErr)
}

// libraryHeading matches the name and version that precede each license in the console's licenses.txt.
var libraryHeading = regexp.MustCompile(`={100}\n(\S+) (\S+)\n={100}\n\n`)

// consoleLibraries returns the npm packages that are bundled into the web console.
func consoleLibraries(root string) ([]dependency, error) {
	text, err := os.ReadFile(filepath.Join(root, "internal", "server", "console", "dist", "licenses.txt"))
	if err != nil {
		return nil, err
	}
	var parts []dependency
	licenses := libraryHeading.Split(string(text), -1)[1:]
	for i, heading := range libraryHeading.FindAllStringSubmatch(string(text), -1) {
		p := dependency{Path: heading[1], Version: heading[2], license: []byte(licenses[i]), npm: true}
		p.identify(p.license)
		err = errors.Join(err, p.checkLicense())
		parts = append(parts, p)
	}
	return parts, err
}

// effectiveModule returns the replacement of m if there is one, and m otherwise.
func effectiveModule(m *debug.Module) *debug.Module {
	if m.Replace != nil {
		return m.Replace
	}
	return m
}

func (p *dependency) readLicense() error {
	files, err := os.ReadDir(p.Dir)
	if err != nil {
		return err
	}
	for _, f := range files {
		if f.IsDir() || !licenseFile.MatchString(f.Name()) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(p.Dir, f.Name()))
		if err != nil {
			return err
		}
		p.license = append(append(p.license, bytes.TrimSpace(text)...), "\n\n"...)
		if !noticeFile.MatchString(f.Name()) {
			p.identify(text)
		}
	}
	return p.checkLicense()
}

// identify records the licenses that text contains.
func (p *dependency) identify(text []byte) {
	for _, m := range licensecheck.Scan(text).Match {
		if !slices.Contains(p.ids, m.ID) {
			p.ids = append(p.ids, m.ID)
		}
	}
}

func (p *dependency) checkLicense() error {
	if len(p.ids) == 0 {
		return fmt.Errorf("cannot redistribute %s: no recognized license", p.Path)
	}
	return nil
}

// writeLicenses writes the licenses of all third-party modules.
func (r *release) writeLicenses(parts []dependency) error {
	var b bytes.Buffer
	b.WriteString("Gesta is licensed under the Apache License 2.0. It includes the following third-party software, each under its own license:\n\n")
	for _, p := range parts {
		fmt.Fprintf(&b, "%[1]s\n%[2]s %[3]s\n%[1]s\n\n%[4]s", strings.Repeat("=", 100), p.name(), p.Version, p.license)
	}
	ownLicense, err := os.ReadFile(filepath.Join(r.root, "LICENSE"))
	return errors.Join(err, os.WriteFile(filepath.Join(r.pages, "LICENSE"), ownLicense, 0o644),
		os.WriteFile(filepath.Join(r.pages, "LICENSES-OF-PARTS"), b.Bytes(), 0o644))
}

func (p *dependency) name() string {
	if p.Path == "std" {
		return "Go"
	}
	return p.Path
}

// writeSBOM writes the bill of materials in CycloneDX format.
func (r *release) writeSBOM(parts []dependency) error {
	bom := cyclonedx.NewBOM()
	bom.Metadata = &cyclonedx.Metadata{
		Timestamp: r.at.Format("2006-01-02T15:04:05Z"),
		Component: &cyclonedx.Component{
			Type: cyclonedx.ComponentTypeApplication, BOMRef: "gesta", Name: "gesta", Version: r.version,
			Licenses: &cyclonedx.Licenses{{License: &cyclonedx.License{ID: "Apache-2.0"}}},
		},
	}
	var all []cyclonedx.Component
	var refs []string
	for _, p := range parts {
		c := cyclonedx.Component{Type: cyclonedx.ComponentTypeLibrary, Name: p.Path, Version: p.Version, PackageURL: "pkg:golang/" + p.Path + "@" + p.Version}
		if p.npm {
			c.PackageURL = "pkg:npm/" + p.Path + "@" + p.Version
		}
		c.BOMRef = c.PackageURL
		var licenses cyclonedx.Licenses
		for _, id := range p.ids {
			licenses = append(licenses, cyclonedx.LicenseChoice{License: &cyclonedx.License{ID: id}})
		}
		c.Licenses = &licenses
		if sum, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(p.Sum, "h1:")); err == nil && len(sum) > 0 {
			c.Hashes = &[]cyclonedx.Hash{{Algorithm: cyclonedx.HashAlgoSHA256, Value: hex.EncodeToString(sum)}}
		}
		all, refs = append(all, c), append(refs, c.BOMRef)
	}
	bom.Components, bom.Dependencies = &all, &[]cyclonedx.Dependency{{Ref: "gesta", Dependencies: &refs}}
	f, err := os.Create(r.file(".cdx.json"))
	if err != nil {
		return err
	}
	return errors.Join(cyclonedx.NewBOMEncoder(f, cyclonedx.BOMFileFormatJSON).SetPretty(true).Encode(bom), f.Close())
}
