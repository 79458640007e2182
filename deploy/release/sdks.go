package main

import (
	"fmt"
	"os/exec"
	"path/filepath"
)

// buildSDKs adds the Python wheel, the npm tarball and the jars. Their versions are those in the packages' manifests.
func (r *release) buildSDKs() error {
	cmd := exec.Command(filepath.Join(r.root, "tools", "sdk"), "package", r.to)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("cannot build the SDKs, which needs Python 3.11, Node 20.19, JDK 17 and Maven: %w\n%s", err, out)
	}
	files, err := filepath.Glob(filepath.Join(r.to, "gestadb-*"))
	for _, file := range files {
		r.names = append(r.names, filepath.Base(file))
	}
	return err
}
