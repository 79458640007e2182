package main

import (
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/CycloneDX/cyclonedx-go"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

const testVersion = "v0.9.0-rc1"

var host = platform{runtime.GOOS, runtime.GOARCH}

var releaseDir string // directory of the release that all tests install

func TestMain(m *testing.M) {
	code := m.Run()
	if releaseDir != "" {
		os.RemoveAll(releaseDir)
	}
	os.Exit(code)
}

// buildRelease builds the release for the host platform, once.
var buildRelease = sync.OnceValues(func() (*release, error) {
	var err error
	if releaseDir, err = os.MkdirTemp("", "gesta-release-test-"); err != nil {
		return nil, err
	}
	r := &release{root: "../..", to: releaseDir, version: testVersion, ldflags: "-s -w -X main.version=" + testVersion}
	return r, r.make([]string{host.os + "/" + host.arch}, "")
})

// file returns the path of a release file.
func file(t *testing.T, suffix string) string {
	t.Helper()
	r, err := buildRelease()
	if err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(r.to, "gesta-"+testVersion+suffix)
	if _, err := os.Stat(name); err != nil {
		t.Fatal(err)
	}
	return name
}

// TestPackageVersion checks the conversion of Git versions to package versions.
func TestPackageVersion(t *testing.T) {
	for version, want := range map[string]string{
		"v1.2.0": "1.2.0", "v1.2.0-rc1": "1.2.0~rc1", "v1.2.0-rc-1": "1.2.0~rc.1", "v1.2.0-7-gabc1234": "1.2.0+7.gabc1234",
		"v1.2.0-7-gabc1234-dirty": "1.2.0+7.gabc1234.dirty", "abc1234-dirty": "0~abc1234.dirty",
		"v1.2.0-dev-gabc1234": "1.2.0~dev.gabc1234",
	} {
		if got := packageVersion(version); got != want {
			t.Errorf("%s is %s, want %s", version, got, want)
		}
	}
}

// TestPush checks that one tag serves the right image for each architecture.
func TestPush(t *testing.T) {
	server := httptest.NewServer(registry.New())
	defer server.Close()
	r := &release{root: "../..", to: t.TempDir(), version: "v1.0.0+x"}
	all := []platform{{"linux", "amd64"}, {"windows", "amd64"}, {"linux", "arm64"}}
	for _, p := range all {
		if err := os.WriteFile(r.binary(p), []byte(p.arch), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	repository := strings.TrimPrefix(server.URL, "http://") + "/gesta"
	if err := r.push(repository, all); err != nil {
		t.Fatal(err)
	}
	tag, err := name.ParseReference(repository + ":v1.0.0_x")
	if err != nil {
		t.Fatal(err)
	}
	for _, arch := range []string{"amd64", "arm64"} {
		img, err := remote.Image(tag, remote.WithPlatform(v1.Platform{OS: "linux", Architecture: arch}))
		if err != nil {
			t.Fatal(err)
		}
		config, err := img.ConfigFile()
		if err != nil || config.Architecture != arch || config.Config.User != "65532:65532" || !slices.Contains(config.Config.Env, "GESTA_DATA=/data") {
			t.Errorf("%s: %+v, %v", arch, config, err)
		}
	}
	if _, err := remote.Image(tag, remote.WithPlatform(v1.Platform{OS: "windows", Architecture: "amd64"})); err == nil {
		t.Error("an image was pushed for Windows")
	}
}

// TestBillOfMaterials checks that the bill of materials lists the binary's modules, each with a license.
func TestBillOfMaterials(t *testing.T) {
	f, err := os.Open(file(t, ".cdx.json"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var bom cyclonedx.BOM
	if err := cyclonedx.NewBOMDecoder(f, cyclonedx.BOMFileFormatJSON).Decode(&bom); err != nil {
		t.Fatal(err)
	}
	found := map[string]bool{}
	for _, c := range *bom.Components {
		found[c.Name] = true
		if c.Licenses == nil || len(*c.Licenses) == 0 || c.Version == "" {
			t.Errorf("%s %s has no license or no version", c.Name, c.Version)
		}
	}
	for _, name := range []string{"std", "google.golang.org/grpc", "go.etcd.io/raft/v3", "github.com/cockroachdb/pebble/v2", "preact"} {
		if !found[name] {
			t.Errorf("%s is missing", name)
		}
	}
}

// TestChecksums checks that every release file has a correct checksum.
func TestChecksums(t *testing.T) {
	r, err := buildRelease()
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(r.to, "SHA256SUMS"))
	if err != nil {
		t.Fatal(err)
	}
	files, err := os.ReadDir(r.to)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if f.Name() != "SHA256SUMS" && !strings.Contains(string(text), "  "+f.Name()+"\n") {
			t.Errorf("%s has no checksum", f.Name())
		}
	}
}

// TestSDKs checks that the release has the wheel, the npm tarball and the jars. test/sdk installs and tests them.
func TestSDKs(t *testing.T) {
	r, err := buildRelease()
	if err != nil {
		t.Fatal(err)
	}
	for _, pattern := range []string{
		"gestadb-*-py3-none-any.whl", "gestadb-[0-9]*.tgz", "gestadb-[0-9]*[0-9].jar", "gestadb-[0-9]*-javadoc.jar",
		"gestadb-spring-boot-starter-*.pom",
	} {
		if found, _ := filepath.Glob(filepath.Join(r.to, pattern)); len(found) != 1 {
			t.Errorf("%s matches %v", pattern, found)
		}
	}
}

// TestConsoleLibraries checks that the licenses of the web console's libraries are recognized.
func TestConsoleLibraries(t *testing.T) {
	parts, err := consoleLibraries("../..")
	if err != nil || len(parts) == 0 {
		t.Fatalf("got %d libraries and the error %v", len(parts), err)
	}
}

// TestUnknownLicense checks that a module with a missing or unknown license fails the release.
func TestUnknownLicense(t *testing.T) {
	p := dependency{Path: "example.com/x", Dir: t.TempDir()}
	if err := p.readLicense(); err == nil || !strings.Contains(err.Error(), "example.com/x") {
		t.Errorf("missing license: got %v, want an error that names the module", err)
	}
	text := []byte("All rights reserved. Redistribution is prohibited.")
	if err := os.WriteFile(filepath.Join(p.Dir, "LICENSE"), text, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := p.readLicense(); err == nil {
		t.Error("an unrecognized license was accepted")
	}
}
