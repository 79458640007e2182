package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// image builds the image that the Dockerfile describes, for one architecture.
func (r *release) image(p platform) (v1.Image, error) {
	stage, err := readStage(filepath.Join(r.root, "deploy/docker/Dockerfile"), r.version)
	if err != nil {
		return nil, err
	}
	img := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	for _, c := range stage.copies {
		layer, err := r.layer(p, c)
		if err != nil {
			return nil, err
		}
		made := v1.History{Created: v1.Time{Time: r.at}, CreatedBy: "COPY " + c.to}
		if img, err = mutate.Append(img, mutate.Addendum{Layer: layer, History: made}); err != nil {
			return nil, err
		}
	}
	file, err := img.ConfigFile()
	if err != nil {
		return nil, err
	}
	file = file.DeepCopy()
	file.Architecture, file.OS, file.Created, file.Config = p.arch, p.os, v1.Time{Time: r.at}, stage.config
	return mutate.ConfigFile(img, file)
}

// layer returns the image layer for one COPY instruction.
func (r *release) layer(p platform, c copyInstruction) (v1.Layer, error) {
	var b bytes.Buffer
	archive := tar.NewWriter(&b)
	head := tar.Header{Name: strings.TrimPrefix(c.to, "/"), Mode: c.mode, Uid: c.user, Gid: c.group, ModTime: r.at}
	var text []byte
	var err error
	switch c.from {
	case "/out/gesta":
		head.Mode = 0o755
		text, err = os.ReadFile(r.binary(p))
	case "/out/data":
		head.Typeflag, head.Name = tar.TypeDir, head.Name+"/"
	case "/out/root":
		head.Typeflag, head.Name, head.Mode = tar.TypeDir, head.Name+"tmp/", 0o1777
	case "/etc/ssl/certs/ca-certificates.crt":
		text = rootCertificates()
	default:
		err = fmt.Errorf("Dockerfile copies unknown file %s", c.from)
	}
	if err != nil {
		return nil, err
	}
	head.Size = int64(len(text))
	err = archive.WriteHeader(&head)
	if err == nil {
		_, err = archive.Write(text)
	}
	if err := errors.Join(err, archive.Close()); err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(b.Bytes())), nil }
	return tarball.LayerFromOpener(open, tarball.WithCompressedCaching, tarball.WithMediaType(types.OCILayer))
}

// rootCertificates returns the root certificates that Mozilla trusts without constraints, in PEM format.
func rootCertificates() []byte {
	var b bytes.Buffer
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			_ = pem.Encode(&b, &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})
		}
	}
	return b.Bytes()
}

var invalidTagChars = regexp.MustCompile(`[^A-Za-z0-9_.-]`)

func (r *release) tag() string { return invalidTagChars.ReplaceAllString(r.version, "_") }

// saveImage writes the image in the OCI layout, with the manifest that older versions of Docker require.
func (r *release) saveImage(p platform) error {
	img, err := r.image(p)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "gesta-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	to, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	named := map[string]string{"org.opencontainers.image.ref.name": r.tag(), "io.containerd.image.name": "docker.io/library/gesta:" + r.tag()}
	if err := to.AppendImage(img, layout.WithAnnotations(named), layout.WithPlatform(v1.Platform{OS: p.os, Architecture: p.arch})); err != nil {
		return err
	}
	list, err := r.dockerList(img)
	if err != nil {
		return err
	}
	if err := to.WriteFile("manifest.json", list, 0o644); err != nil {
		return err
	}
	f, err := os.Create(r.file("-image-" + p.arch + ".tar"))
	if err != nil {
		return err
	}
	archive := tar.NewWriter(f)
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		inside, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		if err := archive.WriteHeader(&tar.Header{Name: filepath.ToSlash(inside), Mode: 0o644, Size: int64(len(text)), ModTime: r.at}); err != nil {
			return err
		}
		_, err = archive.Write(text)
		return err
	})
	return errors.Join(err, archive.Close(), f.Close())
}

func (r *release) dockerList(img v1.Image) ([]byte, error) {
	m, err := img.Manifest()
	if err != nil {
		return nil, err
	}
	blob := func(h v1.Hash) string { return "blobs/" + h.Algorithm + "/" + h.Hex }
	var layers []string
	for _, l := range m.Layers {
		layers = append(layers, blob(l.Digest))
	}
	return json.Marshal([]tarball.Descriptor{{Config: blob(m.Config.Digest), RepoTags: []string{"gesta:" + r.tag()}, Layers: layers}})
}

// push uploads the images of all platforms to a repository under one tag. It uses the same credentials as `docker
// push`.
func (r *release) push(repository string, all []platform) error {
	to, err := name.ParseReference(repository + ":" + r.tag())
	if err != nil {
		return err
	}
	index := mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
	for _, p := range all {
		if p.os != "linux" {
			continue
		}
		img, err := r.image(p)
		if err != nil {
			return err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: img, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: p.os, Architecture: p.arch}}})
	}
	fmt.Println("push", to)
	return remote.WriteIndex(to, index, remote.WithAuthFromKeychain(authn.DefaultKeychain))
}

// owner parses the value of --chown. The default is root.
func owner(text string) (user, group int, err error) {
	if text == "" {
		return 0, 0, nil
	}
	first, second, _ := strings.Cut(text, ":")
	user, err = strconv.Atoi(first)
	group, errGroup := strconv.Atoi(second)
	return user, group, errors.Join(err, errGroup)
}
