// Command release makes what people install Gesta from: for each platform the binary and an archive with the manual and completions, for
// Linux packages and images besides, and for all of them checksums, the licences of what is inside, and a list of its parts.
//
//	go run . -to FOLDER -version VERSION PLATFORM...
//
// It needs Go and nothing else: no Docker, dpkg or rpm. The same commit gives the same files. What they contain is built by the go command as
// `make build` does; how a container runs is read from the Dockerfile.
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

// release is one version of Gesta on its way into files.
type release struct {
	root    string    // Gesta's source
	to      string    // where files go
	version string    // as git describes the commit
	ldflags string    // for the linker
	at      time.Time // that of every file inside
	pages   string    // a folder with the manual, completions and licences
	names   []string  // the files that were made
}

// platform is an operating system and a kind of processor, as Go names them.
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
	if err := r.describe(all); err != nil {
		return err
	}
	for _, p := range all {
		if err := r.offer(p); err != nil {
			return fmt.Errorf("%s/%s: %w", p.os, p.arch, err)
		}
	}
	if repository != "" {
		if err := r.push(repository, all); err != nil {
			return err
		}
	}
	return r.checksums()
}

// offer makes what one platform installs.
func (r *release) offer(p platform) error {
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

// commitTime is when the commit was made, unless SOURCE_DATE_EPOCH says another time.
func (r *release) commitTime() (time.Time, error) {
	text := os.Getenv("SOURCE_DATE_EPOCH")
	if text == "" {
		out, _ := exec.Command("git", "-C", r.root, "show", "-s", "--format=%ct", "HEAD").Output() // there may be no clone
		text = cmp.Or(strings.TrimSpace(string(out)), "0")
	}
	seconds, err := strconv.ParseInt(text, 10, 64)
	return time.Unix(seconds, 0).UTC(), err
}

// file is the path of a file of this release, which is noted.
func (r *release) file(suffix string) string {
	name := "gesta-" + r.version + suffix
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
