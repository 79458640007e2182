// Command release builds the release artifacts. Each platform gets a binary, an archive with man pages and shell
// completions, a wheel and an npm package. Linux also gets distribution packages and container images. The release
// includes the Helm chart, the SDKs, checksums, third-party licenses and a software bill of materials.
//
//	go run . -to DIR -version VERSION PLATFORM...
//
// It requires only Go, not Docker, dpkg or rpm. The output is reproducible for a given commit. Binaries are built as by
// `make build`, and the image configuration is read from the Dockerfile.
package main

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// release holds the state of one release build.
type release struct {
	root    string    // Gesta's source directory
	to      string    // output directory
	version string    // output of tools/version
	ldflags string    // linker flags
	at      time.Time // modification time of every packaged file
	pages   string    // directory with man pages, completions and licenses
	names   []string  // files created so far
}

// platform is a GOOS and GOARCH pair.
type platform struct{ os, arch string }

func main() {
	r := &release{}
	var images string
	flag.StringVar(&r.root, "root", "../..", "Gesta source directory")
	flag.StringVar(&r.to, "to", "dist", "output directory")
	flag.StringVar(&r.version, "version", "unknown", "release version")
	flag.StringVar(&r.ldflags, "ldflags", "", "linker flags")
	flag.StringVar(&images, "push", "", "image repository to push to, as one multi-platform tag for all Linux platforms")
	flag.Parse()
	if err := r.make(flag.Args(), images); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

func (r *release) make(names []string, repository string) (err error) {
	if r.at, err = r.commitTime(); err != nil {
		return err
	}
	if r.pages, err = os.MkdirTemp("", "gesta-release-"); err != nil {
		return err
	}
	defer os.RemoveAll(r.pages)
	if err := os.MkdirAll(r.to, 0o755); err != nil {
		return err
	}
	var all []platform
	for _, name := range names {
		system, machine, ok := strings.Cut(name, "/")
		if !ok {
			return fmt.Errorf("invalid platform %q; use OS/ARCH, for example linux/amd64", name)
		}
		all = append(all, platform{system, machine})
	}
	if err := r.buildContents(all); err != nil {
		return err
	}
	for _, p := range all {
		if err := r.buildInstallers(p); err != nil {
			return fmt.Errorf("%s/%s: %w", p.os, p.arch, err)
		}
	}
	if err := r.packageChart(); err != nil {
		return err
	}
	if err := r.buildSDKs(); err != nil {
		return err
	}
	if err := r.wrapBinaries(all); err != nil {
		return err
	}
	if repository != "" {
		if err := r.push(repository, all); err != nil {
			return err
		}
	}
	return r.checksums()
}

// buildInstallers builds the installable artifacts for one platform.
func (r *release) buildInstallers(p platform) error {
	if err := r.archive(p); err != nil || p.os != "linux" {
		return err
	}
	for _, kind := range []string{"deb", "rpm"} {
		if err := r.pack(p, kind); err != nil {
			return fmt.Errorf("%s: %w", kind, err)
		}
	}
	return r.saveImage(p)
}

// commitTime returns SOURCE_DATE_EPOCH if it is set, and the commit time otherwise.
func (r *release) commitTime() (time.Time, error) {
	text := os.Getenv("SOURCE_DATE_EPOCH")
	if text == "" {
		// The source may not be a Git checkout.
		out, _ := exec.Command("git", "-C", r.root, "show", "-s", "--format=%ct", "HEAD").Output()
		text = cmp.Or(strings.TrimSpace(string(out)), "0")
	}
	seconds, err := strconv.ParseInt(text, 10, 64)
	return time.Unix(seconds, 0).UTC(), err
}

// file registers a release file and returns its path.
func (r *release) file(suffix string) string {
	return r.register("gesta-" + r.version + suffix)
}

// register adds a file name to the release and returns the file's path.
func (r *release) register(name string) string {
	r.names = append(r.names, name)
	fmt.Println(name)
	return filepath.Join(r.to, name)
}

func (r *release) binary(p platform) string {
	return filepath.Join(r.to, "gesta-"+r.version+"-"+p.os+"-"+p.arch+p.exe())
}

func (p platform) exe() string {
	if p.os == "windows" {
		return ".exe"
	}
	return ""
}
