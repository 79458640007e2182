package deploy

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// TestSettingsExist checks that Gesta has every setting that the deployment files use.
func TestSettingsExist(t *testing.T) {
	known := map[string]bool{}
	for page, pattern := range map[string]string{
		"configuration": "Flag: `--([a-z0-9-]+)`\n- Environment variable: `(GESTA_[A-Z0-9_]+)`",
		"cli":           "Environment variable: `((GESTA_[A-Z0-9_]+))`",
	} {
		text, err := os.ReadFile("../docs/reference/" + page + ".md")
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1) {
			known[m[1]], known[m[2]] = true, true
		}
	}
	if !known["GESTA_INITIAL_MEMBERS"] {
		t.Fatal("found no settings in docs/reference/configuration.md; update the pattern to its format")
	}
	used := 0
	for _, dir := range []string{"chief-of-state", "compose", "docker", "helm"} {
		err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			text, err := os.ReadFile(path)
			for _, m := range regexp.MustCompile(`\b(GESTA_[A-Z_]+)\b|--([a-z-]+)=\S`).FindAllStringSubmatch(string(text), -1) {
				if used++; !known[m[1]] && !known[m[2]] && !notSettings[m[1]+m[2]] {
					t.Errorf("%s: unknown setting %s%s", path, m[1], m[2])
				}
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if used < 20 {
		t.Errorf("only %d settings were checked", used)
	}
}

// notSettings lists names that look like server settings but are not.
var notSettings = map[string]bool{
	"GESTA_VERSION": true,               // Compose variable
	"platform":      true, "from": true, // Dockerfile flags
	"chown": true, "chmod": true, "interval": true, "timeout": true, "start-period": true, "retries": true,
	"addr": true, "tls-ca": true, // client flags
}
