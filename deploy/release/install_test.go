//go:build linux

package main

import (
	"archive/tar"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

// requirePrograms skips the test if a program is missing. In CI it fails instead, because tools/servers installs the
// programs.
func requirePrograms(t *testing.T, programs ...string) {
	t.Helper()
	why := ""
	for _, name := range programs {
		if _, err := exec.LookPath(name); err != nil {
			why = name + " is not installed"
		}
	}
	if os.Geteuid() != 0 {
		why = "installing packages requires root"
	}
	switch {
	case why != "" && os.Getenv("CI") != "":
		t.Fatal(why)
	case why != "":
		t.Skip(why)
	}
}

// runInSandbox runs a script as root on a throwaway copy of this machine, with its own network and process namespaces.
// The named file is available as /mnt/NAME.
func runInSandbox(t *testing.T, name, script string) string {
	t.Helper()
	requirePrograms(t, "unshare", "ip", "mount", "chroot")
	dir := t.TempDir()
	const begin = `
mount -t tmpfs tmpfs "$1"
mkdir "$1/changes" "$1/work" "$1/root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$1/changes,workdir=$1/work" "$1/root"
mount --bind "$2" "$1/root/mnt"
mount --bind /dev "$1/root/dev"
mount -t proc proc "$1/root/proc"
mount -t tmpfs tmpfs "$1/root/tmp"
ip link set lo up
exec chroot "$1/root" /bin/bash -euc "$3"`
	cmd := exec.Command("unshare", "--mount", "--propagation", "private", "--net", "--pid", "--fork", "--kill-child",
		"sh", "-euc", begin, "sh", dir, filepath.Dir(name), "cd /tmp\n"+script)
	cmd.Env = []string{"PATH=/usr/local/sbin:/usr/sbin:/sbin:/usr/local/bin:/usr/bin:/bin", "HOME=/root", "LC_ALL=C", "FILE=/mnt/" + filepath.Base(name)}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}

// serveScript is a script that starts the node with the systemd unit's command, uses it and stops it, without systemd.
const serveScript = `
start=$(sed -n 's/^ExecStart=//p' /usr/lib/systemd/system/gesta.service)
install -d -o nobody /var/lib/gesta
setpriv --reuid=nobody --clear-groups $start &
until gesta status; do kill -0 $!; done
gesta append orders/o-1 OrderPlaced '{"total":120}'
gesta read orders/o-1 -o json
kill $!
wait $!
`

// docsScript is a script that checks the files that every installation method provides.
const docsScript = `
test "$(command -v gesta)" = /usr/bin/gesta
man gesta-append | grep -q 'gesta append'
bash -c 'source /usr/share/bash-completion/completions/gesta; COMP_WORDS=(gesta topics d); COMP_CWORD=2; _gesta; test "${COMPREPLY[*]}" = "describe delete"'
`

func checkServed(t *testing.T, out string) {
	t.Helper()
	if !strings.Contains(out, `"type":"OrderPlaced"`) || !strings.Contains(out, `"total":120`) {
		t.Errorf("the output does not contain the appended event:\n%s", out)
	}
}

func TestDebianPackage(t *testing.T) {
	requirePrograms(t, "dpkg", "man")
	out := runInSandbox(t, file(t, "-linux-"+host.arch+".deb"), `
dpkg -i "$FILE"
`+docsScript+serveScript+`
echo GESTA_GRPC=127.0.0.1:7070 >>/etc/gesta/gesta.env
dpkg -i "$FILE"
grep -q ^GESTA_GRPC /etc/gesta/gesta.env
dpkg --compare-versions "$(dpkg-query -Wf '${Version}' gesta)" lt 0.9.0
dpkg --purge gesta
test ! -e /usr/bin/gesta
test -e /var/lib/gesta/node.yaml
`)
	checkServed(t, out)
}

func TestRPMPackage(t *testing.T) {
	requirePrograms(t, "rpm", "man")
	install := `rpm --dbpath /tmp/rpm --nodeps` // The host was not installed with rpm, so its RPM database is empty.
	if _, err := os.Stat("/etc/debian_version"); err == nil {
		install += " --force-debian"
	}
	out := runInSandbox(t, file(t, "-linux-"+host.arch+".rpm"), `
`+install+` -i "$FILE"
`+docsScript+serveScript+`
rpm --dbpath /tmp/rpm -q gesta
`+install+` -e gesta
test ! -e /usr/bin/gesta
test -e /var/lib/gesta/node.yaml
`)
	checkServed(t, out)
}

func TestArchive(t *testing.T) {
	requirePrograms(t, "tar", "man")
	out := runInSandbox(t, file(t, "-linux-"+host.arch+".tar.gz"), `
tar xzf "$FILE"
cd gesta-*
MANPATH=$PWD/man man gesta-append | grep -q 'gesta append'
grep -q pebble LICENSES-OF-PARTS
export PATH=$PWD:$PATH
gesta serve &
until gesta status; do kill -0 $!; done
gesta append orders/o-1 OrderPlaced '{"total":120}'
gesta read orders/o-1 -o json
kill $!
wait $!
`)
	checkServed(t, out)
}

// TestImage unpacks the image and runs it as much like a container as is possible without a container engine.
func TestImage(t *testing.T) {
	img := loadImage(t, file(t, "-image-"+host.arch+".tar"))
	if err := validate.Image(img); err != nil {
		t.Error(err)
	}
	config, err := img.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	c := config.Config
	if config.Architecture != host.arch || c.Labels["org.opencontainers.image.version"] != testVersion || c.Labels["org.opencontainers.image.title"] != "Gesta" {
		t.Errorf("unexpected architecture %s or labels %v", config.Architecture, c.Labels)
	}
	dir := t.TempDir()
	unpack(t, mutate.Extract(img), dir)
	within := "env -i GESTA_INSECURE=true " + strings.Join(c.Env, " ") + " /usr/sbin/chroot --userspec=" + c.User + " /mnt "
	out := runInSandbox(t, filepath.Join(dir, "gesta"), `
`+within+strings.Join(append(c.Entrypoint, c.Cmd...), " ")+` &
until `+within+strings.Join(c.Healthcheck.Test[1:], " ")+`; do kill -0 $!; done
`+within+`/gesta append orders/o-1 OrderPlaced '{"total":120}'
`+within+`/gesta read orders/o-1 -o json
install -d -m 777 /mnt/backup
echo '{kind: backup, name: local, to: {directory: /backup}}' | `+within+`/gesta apply -
`+within+`/gesta backup create first
`+within+`/gesta backup verify --from /backup --restore
kill -`+strings.TrimPrefix(c.StopSignal, "SIG")+` $!
wait $!
`)
	checkServed(t, out)
}

func loadImage(t *testing.T, name string) v1.Image {
	t.Helper()
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	unpack(t, f, dir)
	if _, err := os.Stat(filepath.Join(dir, "manifest.json")); err != nil {
		t.Error(err)
	}
	index, err := layout.ImageIndexFromPath(dir)
	if err != nil {
		t.Fatal(err)
	}
	list, err := index.IndexManifest()
	if err != nil || len(list.Manifests) != 1 {
		t.Fatalf("%+v, %v", list, err)
	}
	img, err := index.Image(list.Manifests[0].Digest)
	if err != nil {
		t.Fatal(err)
	}
	return img
}

func unpack(t *testing.T, from io.ReadCloser, to string) {
	t.Helper()
	defer from.Close()
	for archive := tar.NewReader(from); ; {
		head, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		name := filepath.Join(to, filepath.FromSlash(head.Name))
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if head.Typeflag == tar.TypeDir {
			err = os.Mkdir(name, head.FileInfo().Mode())
		} else {
			var text []byte
			if text, err = io.ReadAll(archive); err == nil {
				err = os.WriteFile(name, text, head.FileInfo().Mode())
			}
		}
		// Chmod restores the bits that the umask has cleared.
		if err := errors.Join(err, os.Chown(name, head.Uid, head.Gid), os.Chmod(name, head.FileInfo().Mode())); err != nil {
			t.Fatal(err)
		}
	}
}
