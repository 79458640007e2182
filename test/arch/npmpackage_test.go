package arch

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestRootPackageMatchesSDK checks that an installation from a git URL has the entry points and the dependencies of
// the TypeScript SDK. npm reads them before it builds the package, so the root's package.json needs its own copy.
func TestRootPackageMatchesSDK(t *testing.T) {
	sdk := readManifest(t, "sdk/typescript/package.json", strings.NewReplacer())
	root := readManifest(t, "package.json", strings.NewReplacer(
		`"./dist/npm/sdk/`, `"./`,
		`    "./server": "./dist/npm/server/index.cjs",`+"\n", "",
	))
	// The text is compared, because the order of an export's conditions matters.
	for _, field := range []string{
		"name", "engines", "main", "types", "typesVersions", "exports",
		"dependencies", "optionalDependencies", "peerDependencies", "peerDependenciesMeta",
	} {
		if string(root[field]) != string(sdk[field]) {
			t.Errorf("%s in package.json is %s, but the SDK has %s", field, root[field], sdk[field])
		}
	}
}

// readManifest returns the fields of a package.json, after the replacements.
func readManifest(t *testing.T, name string, replacer *strings.Replacer) map[string]json.RawMessage {
	t.Helper()
	root, err := moduleRoot()
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal([]byte(replacer.Replace(string(text))), &fields); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return fields
}
