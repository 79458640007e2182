//go:build linux

package main

import (
	"crypto/md5"
	"crypto/sha1"
	"encoding/xml"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// TestMavenBundle signs the release's jars with a throwaway key, and checks the requirements of Maven Central.
func TestMavenBundle(t *testing.T) {
	requirePrograms(t, "gpg", "unzip")
	r, err := buildRelease()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GNUPGHOME", t.TempDir())
	t.Cleanup(func() { run(t, "gpgconf", "--kill", "gpg-agent") })
	run(t, "gpg", "--batch", "--passphrase", "", "--quick-generate-key", "test", "ed25519")
	dir := t.TempDir()
	bundle := filepath.Join(dir, "bundle.zip")
	run(t, "../../tools/maven-bundle", r.to, bundle, "test")
	run(t, "unzip", bundle, "-d", dir)

	version := strings.TrimSpace(readFile(t, "../../VERSION"))
	for _, artifact := range []string{"gestadb", "gestadb-protocol", "gestadb-test", "gestadb-spring-boot-starter"} {
		base := filepath.Join(dir, "io/github/gestadb", artifact, version, artifact+"-"+version)
		checkPOM(t, base+".pom", version)
		checkSigned(t, base+".pom")
		for suffix, content := range map[string]string{".jar": "*.class", "-sources.jar": "*.java", "-javadoc.jar": "index.html"} {
			checkSigned(t, base+suffix)
			run(t, "unzip", "-l", base+suffix, content)
		}
	}
}

// checkSigned verifies a file's signature and checksums.
func checkSigned(t *testing.T, name string) {
	t.Helper()
	run(t, "gpg", "--verify", name+".asc", name)
	content := []byte(readFile(t, name))
	for suffix, sum := range map[string]any{".md5": md5.Sum(content), ".sha1": sha1.Sum(content)} {
		if got, want := readFile(t, name+suffix), fmt.Sprintf("%x", sum); got != want {
			t.Errorf("%s contains %q, want %q", name+suffix, got, want)
		}
	}
}

func checkPOM(t *testing.T, name, version string) {
	t.Helper()
	var pom struct {
		Parent      string `xml:"parent>artifactId"`
		Version     string `xml:"version"`
		Name        string `xml:"name"`
		Description string `xml:"description"`
		URL         string `xml:"url"`
		License     string `xml:"licenses>license>url"`
		Developer   string `xml:"developers>developer>name"`
		Source      string `xml:"scm>url"`
		Connection  string `xml:"scm>connection"`
	}
	if err := xml.Unmarshal([]byte(readFile(t, name)), &pom); err != nil {
		t.Fatal(err)
	}
	if pom.Parent != "" || pom.Version != version {
		t.Errorf("%s: got %+v, want the version %s and no parent, which is not published", name, pom, version)
	}
	if pom.Name == "" || pom.Description == "" || pom.License == "" || pom.Developer == "" {
		t.Errorf("%s: got %+v, want a name, a description, a license and a developer", name, pom)
	}
	const home = "https://github.com/gesta-db/gesta"
	if pom.URL != home || pom.Source != home || pom.Connection != "scm:git:"+home+".git" {
		t.Errorf("%s: got %+v, want links to %s without the module's name", name, pom, home)
	}
}
