//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var root, _ = filepath.Abs("../../..") // fails only if the working directory was removed

// These programs start a node with the SDK's test server, and append an event.
const (
	pythonProgram = `
from gestadb import Event
from gestadb.testing import server
with server() as node, node.client() as db:
    db.append("orders", "o-1", [Event("OrderPlaced")])
`
	nodeProgram = `
import { server } from "gestadb/testing";
const node = await server();
await node.client.append("orders", "o-1", [{ type: "OrderPlaced" }]);
await node.stop();
`
)

// TestMakePackages checks that `make packages` replaces earlier packages, and that its output is sufficient.
func TestMakePackages(t *testing.T) {
	packages := filepath.Join(t.TempDir(), "my packages")
	run(t, root, "mkdir", packages)
	run(t, packages, "touch", "gestadb-0.0.1.tgz", "gestadb_server-0.0.1-py3-none-any.whl", "notes.txt")
	run(t, root, "make", "packages", "PACKAGES_DIR="+packages)
	run(t, packages, "test", "-e", "notes.txt")

	wheels, _ := filepath.Glob(packages + "/*.whl")
	checkSource(t, pipInstall(t, wheels...), "python", "requirements.txt", "my%20packages/gestadb-")
	tarballs, _ := filepath.Glob(packages + "/*.tgz")
	checkSource(t, npmInstall(t, tarballs...), "typescript", "package.json", packages+"/gestadb-")
}

// TestGitURL installs the last commit, and checks that a new project gets its SDK from the same URL and commit.
func TestGitURL(t *testing.T) {
	url := "git+file://" + root
	commit := strings.TrimSpace(run(t, root, "git", "rev-parse", "HEAD"))
	t.Run("pip", func(t *testing.T) {
		gesta := pipInstall(t, url+"#subdirectory=sdk/python", url+"#subdirectory=deploy/pypi")
		checkSource(t, gesta, "python", "requirements.txt", "git+file://localhost"+root+"@"+commit+"#")
	})
	t.Run("npm", func(t *testing.T) {
		checkSource(t, npmInstall(t, url), "typescript", "package.json", url+"#"+commit)
	})
}

// TestProjectsFromSource follows the README of the projects whose installation compiles the server. The tests in
// test/starter cover built packages.
func TestProjectsFromSource(t *testing.T) {
	run(t, root, "make", "build")
	for name, source := range map[string]string{"clone": root, "git": "file://" + root} {
		for language, commands := range map[string]string{
			"python":     "python3 -m venv .venv && .venv/bin/pip install --no-compile -r requirements.txt && .venv/bin/pytest",
			"typescript": "npm install --no-audit --no-fund --prefer-offline && npm test && npm run lint",
		} {
			t.Run(name+"/"+language, func(t *testing.T) {
				dir := t.TempDir()
				run(t, dir, root+"/bin/gesta", "init", language, "--from", source)
				if out := run(t, dir, "sh", "-c", commands); strings.Contains(out, "allowScripts") {
					t.Errorf("npm asks for the approval of a script:\n%s", out)
				}
			})
		}
	}
}

// pipInstall installs into a new environment, tests it without activating it, and returns the path of gesta.
func pipInstall(t *testing.T, requirements ...string) string {
	t.Helper()
	dir := t.TempDir()
	run(t, dir, "python3", "-m", "venv", ".")
	run(t, dir, dir+"/bin/pip", append([]string{"install", "--no-compile"}, requirements...)...)
	run(t, dir, "env", "PATH=", dir+"/bin/python", "-c", pythonProgram)
	return dir + "/bin/gesta"
}

// npmInstall installs into a new project, tests it with and without the launcher, and returns the path of gesta.
func npmInstall(t *testing.T, packages ...string) string {
	t.Helper()
	dir := t.TempDir()
	run(t, dir, "npm", "init", "--yes")
	run(t, dir, "npm", append([]string{"install", "--no-audit", "--no-fund", "--prefer-offline"}, packages...)...)
	node := strings.TrimSpace(run(t, dir, "node", "--print", "process.execPath"))
	for _, path := range []string{"", dir + "/node_modules/.bin:" + os.Getenv("PATH")} {
		run(t, dir, "env", "PATH="+path, node, "--input-type=module", "--eval", nodeProgram)
	}
	run(t, dir, node, "--no-experimental-require-module", "--eval", `require("gestadb")`)
	return dir + "/node_modules/.bin/gesta"
}

// checkSource generates a project, and checks that the file with its dependencies contains want.
func checkSource(t *testing.T, gesta, language, file, want string) {
	t.Helper()
	dir := t.TempDir()
	run(t, dir, gesta, "init", language)
	if got := run(t, dir, "cat", file); !strings.Contains(got, want) {
		t.Errorf("%s lacks %s:\n%s", file, want, got)
	}
}

// run returns the output of a command that must succeed.
func run(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
	return string(out)
}
