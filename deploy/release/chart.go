package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/deploy/release/archive"
)

// chartContents lists the files and directories of the packaged chart.
var chartContents = []string{"Chart.yaml", "values.yaml", "values.schema.json", "templates"}

// packageChart writes the Helm chart in the format and under the name that "helm package" uses. The chart's version is
// the one in the file VERSION.
func (r *release) packageChart() error {
	version, err := os.ReadFile(filepath.Join(r.root, "VERSION"))
	if err != nil {
		return err
	}
	f, err := os.Create(r.register("gesta-" + strings.TrimSpace(string(version)) + ".tgz"))
	if err != nil {
		return err
	}
	return errors.Join(archive.WriteTarGz(f, r.at, r.addChartFiles), f.Close())
}

func (r *release) addChartFiles(add archive.Adder) error {
	charts := filepath.Join(r.root, "deploy", "helm")
	for _, part := range chartContents {
		err := fs.WalkDir(os.DirFS(charts), "gesta/"+part, func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || isEditorFile(name) {
				return err
			}
			return add.Copy(name, filepath.Join(charts, name), 0o644)
		})
		if err != nil {
			return err
		}
	}
	return add.Copy("gesta/LICENSE", filepath.Join(r.root, "LICENSE"), 0o644)
}

// isEditorFile reports whether a file is hidden or an editor's backup. Helm would render it as a template.
func isEditorFile(name string) bool {
	return strings.Contains(name, "/.") || strings.HasSuffix(name, "~")
}
