package initcmd

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// The places in the template's package.json that depend on the source.
const (
	sdkDependency = `"gestadb": "{{gesta}}"`
	devSection    = `  "devDependencies": {` + "\n"
	scriptSection = `  "allowScripts": {` + "\n"
)

// setUpTypeScript makes the project depend on the server as well as the SDK, so that its scripts find gesta.
func setUpTypeScript(from source) (setup, error) {
	project := setup{commands: []string{"npm install", "npm test", "npm run dev"}}
	switch {
	case from.packages != "":
		var err error
		project.replacements, err = npmPackageFiles(from)
		return project, err
	case from.clone != "":
		project.replacements = npmRepository(fileSpec(from.clone))
	default:
		project.replacements = npmRepository(strings.TrimSuffix("git+"+from.gitURL+"#"+from.revision, "#"))
	}
	return project, nil
}

// npmRepository returns the replacements that install the package at the repository's root, which provides both the SDK
// and the server. Its prepare script builds them, so the project allows it.
func npmRepository(spec string) []string {
	return []string{
		sdkDependency, dependency("gestadb", spec),
		scriptSection, scriptSection + "    " + jsonString(spec) + ": true,\n",
	}
}

// npmPackageFiles returns the replacements that install the SDK, the launcher and the binaries from their files.
func npmPackageFiles(from source) ([]string, error) {
	sdk, err := from.findPackage("the SDK's npm package", `gestadb-\d.*\.tgz`)
	if err != nil {
		return nil, err
	}
	launcher, err := from.findPackage("the server's npm package", `gestadb-server-\d.*\.tgz`)
	if err != nil {
		return nil, err
	}
	// npm would look in the registry for each platform that the launcher names and the project does not.
	entries, err := os.ReadDir(from.packages)
	if err != nil {
		return nil, err
	}
	var binaries []string
	for _, entry := range entries {
		if match := npmBinaryFile.FindStringSubmatch(entry.Name()); match != nil {
			file := filepath.Join(from.packages, entry.Name())
			binaries = append(binaries, "    "+dependency("@gestadb/server-"+match[1], fileSpec(file)))
		}
	}
	if len(binaries) == 0 {
		return nil, from.missingPackage("an npm package with the server's binary")
	}
	optionalSection := `  "optionalDependencies": {` + "\n" + strings.Join(binaries, ",\n") + "\n  },\n"
	return []string{
		sdkDependency, dependency("gestadb", fileSpec(sdk)),
		devSection, optionalSection + devSection + "    " + dependency("@gestadb/server", fileSpec(launcher)) + ",\n",
	}, nil
}

// npmBinaryFile matches a name such as gestadb-server-linux-x64-0.7.0.tgz, and captures its platform.
var npmBinaryFile = regexp.MustCompile(`^gestadb-server-([a-z]\w+-\w+)-\d.*\.tgz$`)

func fileSpec(path string) string { return "file:" + filepath.ToSlash(path) }

// dependency returns a member of a package.json's dependencies.
func dependency(name, spec string) string { return jsonString(name) + ": " + jsonString(spec) }

func jsonString(s string) string {
	quoted, _ := json.Marshal(s) // a string cannot fail
	return string(quoted)
}
