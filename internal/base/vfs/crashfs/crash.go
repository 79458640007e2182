package crashfs

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// Crash simulates a power failure and returns the resulting disk, as chosen by the seed. All later operations on d
// fail. Calling Crash on d again returns another possible outcome of the same failure.
func (d *FS) Crash() *FS { return d.crash(new(seeded)) }

// CrashKeepSynced simulates a power failure that preserves only synced data.
func (d *FS) CrashKeepSynced() *FS { return d.crash(fixed(false)) }

// CrashKeepAll simulates a process crash. The next process reads everything that was written, but unsynced data is
// still unsynced and can be lost in a later power failure.
func (d *FS) CrashKeepAll() *FS {
	after := d.Clone()
	after.crashed = false
	d.mu.Lock()
	defer d.mu.Unlock()
	d.crashed = true
	return after
}

// EvictCleanPages evicts all or some clean pages from the simulated page cache, as chosen by the seed, so that they are
// read from the disk again. This exposes the effects of a failed sync.
func (d *FS) EvictCleanPages() {
	d.mu.Lock()
	defer d.mu.Unlock()
	rng := rand.New(d.rng)
	for _, f := range d.files() {
		f.resolveFailedWrites(&seeded{rng})
		all := rng.IntN(2) == 0
		for _, i := range slices.Sorted(maps.Keys(f.clean)) {
			if all || rng.IntN(2) == 0 {
				f.evict(i)
			}
		}
	}
}

// crashPolicy decides which unsynced changes survive a crash.
type crashPolicy interface {
	from(*rand.Rand)
	changes(n int) int             // returns how many of a directory's n changes survive
	bytes(writes []write, d *data) // applies the surviving parts of the writes
}

func (d *FS) crash(f crashPolicy) *FS {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.crashed = true
	f.from(rand.New(d.rng))
	kept := d.survivors(f)
	after := newFS(rand.NewPCG(d.rng.Uint64(), d.rng.Uint64()))
	after.capacity = d.capacity
	b := rebuild{disk: after, policy: f, kept: kept, nodes: map[*inode]*inode{}}
	b.dir(d.root.dir, after.root.dir)
	return after
}

// survivors chooses how many of each directory's changes survive, and then drops those that depend on a lost change.
func (d *FS) survivors(f crashPolicy) map[*dir]int {
	kept := map[*dir]int{}
	for _, in := range d.dirs {
		if len(in.pending) > 0 {
			kept[in] = f.changes(len(in.pending))
		}
	}
	for again := true; again; {
		again = false
		for _, in := range d.dirs {
			if n := in.supported(kept); n < kept[in] {
				kept[in], again = n, true
			}
		}
	}
	return kept
}

// supported returns the number of the directory's surviving changes before the first that depends on a lost change.
func (f *dir) supported(kept map[*dir]int) int {
	for i, c := range f.pending[:kept[f]] {
		if c.dependsOn == nil || c.dependsOn.done {
			continue
		}
		if at := slices.Index(c.dependsOn.in.pending, c.dependsOn); at >= kept[c.dependsOn.in] {
			return i
		}
	}
	return kept[f]
}

// rebuild builds the file tree after a crash.
type rebuild struct {
	disk   *FS
	policy crashPolicy
	kept   map[*dir]int
	nodes  map[*inode]*inode
}

// dir fills a directory with its surviving entries. It visits them in name order, so that random choices are
// reproducible.
func (b *rebuild) dir(old, copied *dir) {
	names := maps.Clone(old.durable)
	for _, c := range old.pending[:b.kept[old]] {
		c.apply(names)
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		node := b.node(names[name])
		node.links++
		copied.entries[name], copied.durable[name] = node, node
	}
}

func (b *rebuild) node(old *inode) *inode {
	if known := b.nodes[old]; known != nil {
		return known
	}
	copied := new(inode)
	b.nodes[old] = copied
	if old.dir != nil {
		copied.dir = b.disk.newDir()
		b.dir(old.dir, copied.dir)
		return copied
	}
	copied.data = old.data.lastSynced()
	b.policy.bytes(old.data.pending, copied.data)
	copied.data.settle()
	b.disk.used += uint64(copied.data.size)
	return copied
}

// fixed is the crashPolicy that keeps everything or nothing.
type fixed bool

func (fixed) from(*rand.Rand) {}

func (all fixed) changes(n int) int {
	if all {
		return n
	}
	return 0
}

func (all fixed) bytes(writes []write, d *data) {
	if all {
		for _, w := range writes {
			w.applyAll(d)
		}
	}
}

// seeded is the random crashPolicy.
type seeded struct{ rng *rand.Rand }

func (s *seeded) from(r *rand.Rand) { s.rng = r }

// changes favors keeping all or none, because those correspond to the start and end of an operation.
func (s *seeded) changes(n int) int {
	switch s.rng.IntN(4) {
	case 0:
		return 0
	case 1:
		return n
	}
	return s.rng.IntN(n + 1)
}

func (s *seeded) bytes(writes []write, d *data) {
	if len(writes) == 0 {
		return
	}
	switch s.rng.IntN(4) {
	case 0:
	case 1:
		fixed(true).bytes(writes, d)
	default:
		s.applyWrites(writes, d)
	}
}

// applyWrites applies the writes between two truncations in random order, each completely, partly or not at all.
func (s *seeded) applyWrites(writes []write, d *data) {
	for len(writes) > 0 {
		n := slices.IndexFunc(writes, func(w write) bool { return w.truncate })
		if n == 0 {
			n = 1
		} else if n < 0 {
			n = len(writes)
		}
		for _, i := range s.rng.Perm(n) {
			s.applyWrite(writes[i], d)
		}
		writes = writes[n:]
	}
}

func (s *seeded) applyWrite(w write, d *data) {
	switch s.rng.IntN(3) {
	case 0:
	case 1:
		w.applyAll(d)
	default:
		s.applyTorn(w, d)
	}
}

// applyTorn applies some sectors of a write: usually a prefix or a suffix, and sometimes an arbitrary subset.
func (s *seeded) applyTorn(w write, d *data) {
	if w.truncate {
		return
	}
	first := w.off / sectorBytes
	n := int((w.off+w.length-1)/sectorBytes-first) + 1
	switch cut := s.rng.IntN(n + 1); s.rng.IntN(3) {
	case 0:
		w.applySectors(d, first, first+int64(cut))
	case 1:
		w.applySectors(d, first+int64(cut), first+int64(n))
	default:
		s.applyScattered(w, d, first, n)
	}
}

// applyScattered applies alternating runs of sectors, so that a large write needs few random numbers.
func (s *seeded) applyScattered(w write, d *data, first int64, n int) {
	longest := max(1, n/8)
	for at, keep := 0, s.rng.IntN(2) == 0; at < n; keep = !keep {
		run := min(1+s.rng.IntN(longest), n-at)
		if keep {
			w.applySectors(d, first+int64(at), first+int64(at+run))
		}
		at += run
	}
}

// applyAll applies all of w.
func (w write) applyAll(d *data) {
	if w.truncate {
		d.resize(w.off)
		return
	}
	d.put(w, 0, w.length)
}

// applySectors applies the part of w that lies in the sectors [first, end) of the file.
func (w write) applySectors(d *data, first, end int64) {
	from := max(first*sectorBytes-w.off, 0)
	to := min(end*sectorBytes-w.off, w.length)
	if from < to {
		d.put(w, from, to)
	}
}
