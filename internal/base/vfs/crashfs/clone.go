package crashfs

// Clone returns a copy of the disk, including its unsynced changes and random state. Open files stay with the original.
func (d *FS) Clone() *FS {
	d.mu.Lock()
	defer d.mu.Unlock()
	rng := *d.rng
	clone := newFS(&rng)
	clone.capacity, clone.crashed = d.capacity, d.crashed
	c := cloner{disk: clone, nodes: map[*inode]*inode{}, changes: map[*change]*change{}, dirs: map[*dir]*dir{}}
	clone.dirs = nil
	clone.root = c.node(d.root)
	c.keepOrder(d.dirs)
	return clone
}

type cloner struct {
	disk    *FS
	nodes   map[*inode]*inode
	changes map[*change]*change
	dirs    map[*dir]*dir
}

func (c *cloner) node(old *inode) *inode {
	if old == nil {
		return nil
	}
	if known := c.nodes[old]; known != nil {
		return known
	}
	copied := &inode{links: old.links}
	c.nodes[old] = copied
	if old.data != nil {
		copied.data = old.data.clone()
		if copied.links > 0 {
			c.disk.used += uint64(copied.data.size)
		}
		return copied
	}
	copied.dir = c.dir(old.dir)
	return copied
}

func (c *cloner) dir(old *dir) *dir {
	if known := c.dirs[old]; known != nil {
		return known
	}
	copied := &dir{entries: map[string]*inode{}, durable: map[string]*inode{}}
	c.dirs[old] = copied
	for name, node := range old.entries {
		copied.entries[name] = c.node(node)
	}
	for name, node := range old.durable {
		copied.durable[name] = c.node(node)
	}
	for _, p := range old.pending {
		copied.pending = append(copied.pending, c.change(p))
	}
	return copied
}

func (c *cloner) change(old *change) *change {
	if old == nil || c.changes[old] != nil {
		return c.changes[old]
	}
	copied := &change{done: old.done}
	c.changes[old] = copied
	copied.in = c.dir(old.in)
	copied.dependsOn = c.change(old.dependsOn)
	for i, n := range old.names {
		copied.names[i] = dirEntry{n.name, c.node(n.node)}
	}
	return copied
}

// keepOrder lists the cloned directories in the original order, which determines the order of random choices.
func (c *cloner) keepOrder(dirs []*dir) {
	for _, old := range dirs {
		c.disk.dirs = append(c.disk.dirs, c.dir(old))
	}
}
