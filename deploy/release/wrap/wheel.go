package wrap

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/deploy/release/archive"
)

// writeWheel writes the wheel gestadb-server for one platform. It has no Python code: an installer copies the files in
// .data/scripts to the environment's bin directory.
func (w *writer) writeWheel(target platform, binary string) error {
	metadata, err := w.wheelMetadata()
	if err != nil {
		return err
	}
	base := "gestadb_server-" + w.version
	info := base + ".dist-info"
	name := base + "-py3-none-" + strings.Join(target.wheelTags, ".") + ".whl"
	return w.create(name, archive.WriteZip, func(addUnrecorded archive.Adder) error {
		var record bytes.Buffer
		add := archive.Adder(func(name string, content []byte, mode fs.FileMode) error {
			sum := sha256.Sum256(content)
			fmt.Fprintf(&record, "%s,sha256=%s,%d\n", name, base64.RawURLEncoding.EncodeToString(sum[:]), len(content))
			return addUnrecorded(name, content, mode)
		})
		err := errors.Join(
			add.Copy(base+".data/scripts/"+target.program, binary, 0o755),
			w.addLicenses(add, info+"/licenses"),
			add(info+"/METADATA", metadata, 0o644),
			add(info+"/WHEEL", wheelFile(target), 0o644),
		)
		fmt.Fprintf(&record, "%s/RECORD,,\n", info)
		return errors.Join(err, addUnrecorded(info+"/RECORD", record.Bytes(), 0o644))
	})
}

// wheelMetadata returns the file METADATA, which describes the project.
func (w *writer) wheelMetadata() ([]byte, error) {
	readme, err := os.ReadFile(filepath.Join(w.Root, "deploy", "pypi", "README.md"))
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, "Metadata-Version: 2.4\nName: gestadb-server\nVersion: %s\nSummary: %s\n", w.version, summary)
	fmt.Fprintf(&b, "Project-URL: Source, %s\nLicense-Expression: %s\n", homepage, license)
	for _, file := range w.Licenses {
		fmt.Fprintf(&b, "License-File: %s\n", filepath.Base(file))
	}
	fmt.Fprintf(&b, "Description-Content-Type: text/markdown\n\n%s", readme)
	return b.Bytes(), nil
}

// wheelFile returns the file WHEEL, which describes the archive.
func wheelFile(target platform) []byte {
	text := "Wheel-Version: 1.0\nGenerator: gesta\nRoot-Is-Purelib: false\n"
	for _, tag := range target.wheelTags {
		text += "Tag: py3-none-" + tag + "\n"
	}
	return []byte(text)
}
