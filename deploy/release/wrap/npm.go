package wrap

import (
	"encoding/json"
	"errors"
	"maps"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/deploy/release/archive"
)

const launcherName = "@gestadb/server"

// manifest is the content of a package.json.
type manifest map[string]any

// npmName returns the name of the package with the platform's binary. deploy/npm/index.cjs derives the same name.
func (p platform) npmName() string {
	return launcherName + "-" + p.os + "-" + p.cpu
}

// writeNpmBinary writes the package with one platform's binary.
func (w *writer) writeNpmBinary(target platform, binary string) error {
	fields := manifest{
		"os":              []string{target.os},
		"cpu":             []string{target.cpu},
		"preferUnplugged": true, // otherwise Yarn leaves the binary in a zip file, where it cannot run
	}
	return w.writeNpmPackage(target.npmName(), fields, func(add archive.Adder) error {
		return errors.Join(add.Copy("package/"+target.program, binary, 0o755), w.addLicenses(add, "package"))
	})
}

// writeNpmLauncher writes the package that provides the command gesta. It depends on the packages with the binaries,
// of which npm installs the one for its platform.
func (w *writer) writeNpmLauncher() error {
	fields := manifest{
		"bin":     manifest{"gesta": "gesta.cjs"},
		"main":    "index.cjs",
		"engines": manifest{"node": ">=20.19"},
	}
	// A local launcher declares no dependency, and finds the binary's package next to itself. Otherwise, after
	// `npm install gestadb-server-1.2.3.tgz` alone, npm would fetch that name from the registry, from a stranger.
	if !w.Local {
		versions := manifest{}
		for _, binary := range w.Binaries {
			versions[platforms[binary.Platform].npmName()] = w.version
		}
		fields["optionalDependencies"] = versions
	}
	return w.writeNpmPackage(launcherName, fields, func(add archive.Adder) error {
		source := filepath.Join(w.Root, "deploy", "npm")
		return errors.Join(
			add.Copy("package/gesta.cjs", filepath.Join(source, "gesta.cjs"), 0o755),
			add.Copy("package/index.cjs", filepath.Join(source, "index.cjs"), 0o644),
			add.Copy("package/README.md", filepath.Join(source, "README.md"), 0o644),
			add.Copy("package/LICENSE", filepath.Join(w.Root, "LICENSE"), 0o644),
		)
	})
}

// writeNpmPackage writes a package in the format and under the file name that `npm pack` uses.
func (w *writer) writeNpmPackage(name string, fields manifest, files func(archive.Adder) error) error {
	all := manifest{
		"name":        name,
		"version":     w.version,
		"description": summary,
		"license":     license,
		"repository":  manifest{"type": "git", "url": "git+" + homepage + ".git"},
	}
	maps.Copy(all, fields)
	text, err := json.MarshalIndent(all, "", "  ")
	if err != nil {
		return err
	}
	file := strings.NewReplacer("@", "", "/", "-").Replace(name) + "-" + w.version + ".tgz"
	return w.create(file, archive.WriteTarGz, func(add archive.Adder) error {
		return errors.Join(add("package/package.json", text, 0o644), files(add))
	})
}
