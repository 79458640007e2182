package crashfs

import (
	"io/fs"
	"path/filepath"
	"strings"
	"syscall"
)

// parts splits a path into its components. Absolute and relative paths have the same root.
func parts(name string) []string {
	clean := filepath.ToSlash(filepath.Clean(name))
	return strings.FieldsFunc(clean, func(r rune) bool { return r == '/' })
}

func (d *FS) parent(name string) (*dir, string, error) {
	all := parts(name)
	if len(all) == 0 || name == "." {
		return nil, "", fs.ErrInvalid
	}
	last := len(all) - 1
	node, err := d.walk(all[:last])
	if err != nil {
		return nil, "", err
	}
	if node.dir == nil {
		return nil, "", syscall.ENOTDIR
	}
	return node.dir, all[last], nil
}

func (d *FS) find(name string) (*inode, error) {
	all := parts(name)
	if filepath.Clean(name) == "." {
		all = nil
	}
	return d.walk(all)
}

func (d *FS) findDir(name string) (*dir, error) {
	node, err := d.find(name)
	if err != nil {
		return nil, err
	}
	if node.dir == nil {
		return nil, syscall.ENOTDIR
	}
	return node.dir, nil
}

func (d *FS) walk(names []string) (*inode, error) {
	if err := d.alive(); err != nil {
		return nil, err
	}
	at := d.root
	for _, part := range names {
		if at.dir == nil {
			return nil, syscall.ENOTDIR
		}
		if at = at.dir.entries[part]; at == nil {
			return nil, fs.ErrNotExist
		}
	}
	return at, nil
}
