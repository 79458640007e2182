package main

import (
	"fmt"
	"os/exec"
	"path/filepath"

	"github.com/gesta-db/gesta/deploy/release/wrap"
)

// buildSDKs adds the Python wheel, the npm tarball and the jars. Their versions are those in the packages' manifests.
func (r *release) buildSDKs() error {
	cmd := exec.Command(filepath.Join(r.root, "tools", "sdk"), "package", r.to)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("cannot build the SDKs, which needs Python 3.15, Node 26, JDK 25 and Maven 3.10: %w\n%s", err, out)
	}
	files, err := filepath.Glob(filepath.Join(r.to, "gestadb-*"))
	for _, file := range files {
		r.names = append(r.names, filepath.Base(file))
	}
	return err
}

// wrapBinaries adds the wheels and npm packages that install the server next to an SDK.
func (r *release) wrapBinaries(all []platform) error {
	licenses := []string{filepath.Join(r.pages, "LICENSE"), filepath.Join(r.pages, "LICENSES-OF-PARTS")}
	packages := wrap.Packages{Root: r.root, To: r.to, Licenses: licenses, At: r.at}
	for _, p := range all {
		packages.Binaries = append(packages.Binaries, wrap.Binary{Platform: p.os + "/" + p.arch, File: r.binary(p)})
	}
	names, err := packages.Write()
	for _, name := range names {
		r.register(name)
	}
	return err
}
