package crashfs

import (
	"io/fs"
	"maps"
	"slices"
	"time"
)

// inode is a file or a directory.
type inode struct {
	dir   *dir
	data  *data
	links int
}

func newFile() *inode { return &inode{data: newData(), links: 1} }

// dir is a directory: its current entries, its entries at the last sync, and the changes in between.
type dir struct {
	entries map[string]*inode
	durable map[string]*inode
	pending []*change
}

// change is one atomic change to a directory. It maps each name to its new inode, or to nil for a removal.
type change struct {
	in    *dir
	names [2]dirEntry // a rename has two
	// dependsOn is a change in another directory that must survive for this one to survive. It ensures that a moved
	// file is not removed from the source directory before it is in the target.
	dependsOn *change
	done      bool // durable
}

type dirEntry struct {
	name string
	node *inode
}

func (d *FS) newDir() *dir {
	f := &dir{entries: map[string]*inode{}, durable: map[string]*inode{}}
	d.dirs = append(d.dirs, f)
	return f
}

func (f *dir) set(name string, node *inode) *change {
	return f.do(&change{names: [2]dirEntry{{name, node}}})
}

func (f *dir) unset(name string) *change { return f.set(name, nil) }

// move renames node from x in a to y in b.
func move(a *dir, x string, b *dir, y string, node *inode) {
	if a == b {
		a.do(&change{names: [2]dirEntry{{y, node}, {x, nil}}})
		return
	}
	put := b.set(y, node)
	a.do(&change{names: [2]dirEntry{{x, nil}}, dependsOn: put})
}

func (f *dir) do(c *change) *change {
	c.in = f
	c.apply(f.entries)
	f.pending = append(f.pending, c)
	return c
}

func (c *change) apply(to map[string]*inode) {
	for _, n := range c.names {
		switch {
		case n.name == "":
		case n.node == nil:
			delete(to, n.name)
		default:
			to[n.name] = n.node
		}
	}
}

// sync makes all changes durable.
func (f *dir) sync() { f.keep(len(f.pending)) }

// keep makes the first n changes durable, along with the changes that they depend on.
func (f *dir) keep(n int) {
	kept := f.pending[:n]
	f.pending = f.pending[n:]
	for _, c := range kept {
		if c.dependsOn != nil && !c.dependsOn.done {
			c.dependsOn.in.keepThrough(c.dependsOn)
		}
		c.apply(f.durable)
		c.done = true
	}
}

func (f *dir) keepThrough(c *change) {
	for i, p := range f.pending {
		if p == c {
			f.keep(i + 1)
			return
		}
	}
}

// files returns the data of all linked files, in a deterministic order.
func (d *FS) files() (all []*data) {
	for _, in := range d.dirs {
		for _, name := range slices.Sorted(maps.Keys(in.entries)) {
			if node := in.entries[name]; node.data != nil {
				all = append(all, node.data)
			}
		}
	}
	return all
}

type info struct {
	name string
	size int64
	dir  bool
}

func (n *inode) info(name string) fs.FileInfo {
	if n.dir != nil {
		return info{name: name, dir: true}
	}
	return info{name: name, size: n.data.size}
}

func (i info) Name() string       { return i.name }
func (i info) Size() int64        { return i.size }
func (i info) IsDir() bool        { return i.dir }
func (i info) ModTime() time.Time { return time.Time{} }
func (i info) Sys() any           { return nil }
func (i info) Mode() fs.FileMode {
	if i.dir {
		return fs.ModeDir | 0o750
	}
	return 0o640
}
