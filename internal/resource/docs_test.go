package resource

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

var yamlResourceBlock = regexp.MustCompile("(?ms)^```yaml\n((?:#[^\n]*\n)*kind: .*?)^```$")

// The resources in the documentation must be valid. test/doctest applies those that the pages instruct readers to save.
// Most others need an external system.
func TestDocumentedResourcesAreValid(t *testing.T) {
	found := 0
	err := filepath.WalkDir(filepath.Join("..", "..", "docs"), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || filepath.Ext(path) != ".md" {
			return err
		}
		text, err := os.ReadFile(path)
		for _, m := range yamlResourceBlock.FindAllSubmatch(text, -1) {
			found++
			if _, err := Read(File{Name: filepath.Base(path), Text: m[1]}); err != nil {
				t.Errorf("%s\n%v", m[1], err)
			}
		}
		return err
	})
	if err != nil || found < 20 {
		t.Errorf("%d declarations: %v", found, err)
	}
}
