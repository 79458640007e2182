package initcmd

import (
	"net/url"
	"path/filepath"
	"runtime"
	"strings"
)

// setUpPython makes the project require the server as well as the SDK. The gesta that wrote the project may be in
// another virtual environment, or not in PATH at all, and the project's tests would then find no server.
func setUpPython(from source) (setup, error) {
	sdk, server, err := pythonURLs(from)
	if err != nil {
		return setup{}, err
	}
	environment := []string{"python3 -m venv .venv && . .venv/bin/activate"}
	if runtime.GOOS == "windows" {
		environment = []string{"py -m venv .venv", `.venv\Scripts\activate`}
	}
	return setup{
		replacements: []string{"{{gesta}}", "gestadb @ " + sdk + "\ngestadb-server @ " + server},
		commands: append(environment,
			"pip install -r requirements.txt",
			"pytest",
			"gesta dev -- uvicorn app:app --reload --reload-include resources.yaml"),
	}, nil
}

// wheelPlatforms matches the platform tag of the server's wheel for each system.
var wheelPlatforms = map[string]string{
	"linux/amd64":   `.*linux.*_x86_64`,
	"linux/arm64":   `.*linux.*_aarch64`,
	"darwin/amd64":  `macosx.*_x86_64`,
	"darwin/arm64":  `macosx.*_arm64`,
	"windows/amd64": `win_amd64`,
}

// pythonURLs returns the URLs from which pip installs the SDK and the server.
func pythonURLs(from source) (sdk, server string, err error) {
	switch {
	case from.packages != "":
		if sdk, err = from.findPackage("the SDK's wheel", `gestadb-\d.*\.whl`); err != nil {
			return "", "", err
		}
		platform := runtime.GOOS + "/" + runtime.GOARCH
		server, err = from.findPackage("the server's wheel for "+platform, `gestadb_server-.*-`+wheelPlatforms[platform]+`\.whl`)
		return fileURL(sdk), fileURL(server), err
	case from.clone != "":
		return fileURL(from.clone) + "/sdk/python", fileURL(from.clone) + "/deploy/pypi", nil
	}
	// pip 23, which Debian 12 has, rejects a named requirement whose URL has no host, such as git+file:///src/gesta.
	repository := "git+" + strings.Replace(from.gitURL, "file:///", "file://localhost/", 1)
	if from.revision != "" {
		repository += "@" + from.revision
	}
	return repository + "#subdirectory=sdk/python", repository + "#subdirectory=deploy/pypi", nil
}

// fileURL returns the URL of an absolute path. On Windows, C:\my apps becomes file:///C:/my%20apps.
func fileURL(path string) string {
	return (&url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(path), "/")}).String()
}
