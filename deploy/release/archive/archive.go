// Package archive writes tar.gz and zip files. The same files and time always produce the same bytes.
package archive

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"os"
	"time"
)

// Adder adds a file with the given name and content to an archive.
type Adder func(name string, content []byte, mode fs.FileMode) error

// Copy adds an existing file under the given name.
func (add Adder) Copy(name, file string, mode fs.FileMode) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return add(name, content, mode)
}

// WriteTarGz writes a tar.gz file whose files have the modification time at.
func WriteTarGz(to io.Writer, at time.Time, files func(Adder) error) error {
	compressed := gzip.NewWriter(to)
	archive := tar.NewWriter(compressed)
	err := files(func(name string, content []byte, mode fs.FileMode) error {
		head := &tar.Header{Name: name, Mode: int64(mode), Size: int64(len(content)), ModTime: at}
		if err := archive.WriteHeader(head); err != nil {
			return err
		}
		_, err := archive.Write(content)
		return err
	})
	return errors.Join(err, archive.Close(), compressed.Close())
}

// WriteZip writes a zip file whose files have the modification time at.
func WriteZip(to io.Writer, at time.Time, files func(Adder) error) error {
	archive := zip.NewWriter(to)
	err := files(func(name string, content []byte, mode fs.FileMode) error {
		head := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: at}
		head.SetMode(mode)
		into, err := archive.CreateHeader(head)
		if err != nil {
			return err
		}
		_, err = into.Write(content)
		return err
	})
	return errors.Join(err, archive.Close())
}
