package lane

import "maps"

// recordStateVersions adds the state versions of a successful delivery to the checkpoint. A TxSink has stored a checkpoint
// that was encoded before the states were computed, so a change needs a write of its own.
func (c *Core) recordStateVersions(d *Delivery) {
	for kind, version := range d.StateVersions {
		c.setVersion(&c.progress.StateVersions, kind, max(version, c.progress.StateVersions[kind]))
	}
	for kind, version := range d.HandlerVersions {
		c.setVersion(&c.progress.HandlerVersions, kind, version)
	}
}

// setVersion replaces one of the checkpoint's shared maps with a copy that has the given entry.
func (c *Core) setVersion(versions *map[string]uint32, kind string, version uint32) {
	if (*versions)[kind] == version {
		return
	}
	next := map[string]uint32{}
	maps.Copy(next, *versions)
	next[kind] = version
	*versions = next
	c.writes.required = true
}
