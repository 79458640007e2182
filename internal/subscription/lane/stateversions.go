package lane

import "maps"

// recordStateVersions adds the state versions of a successful delivery to the checkpoint. A TxSink has stored a checkpoint
// that was encoded before the states were computed, so a change needs a write of its own.
func (c *Core) recordStateVersions(d *Delivery) {
	for kind, version := range d.StateVersions {
		if version <= c.progress.StateVersions[kind] {
			continue
		}
		versions := map[string]uint32{}
		maps.Copy(versions, c.progress.StateVersions)
		versions[kind] = version
		c.progress.StateVersions = versions
		c.writes.required = true
	}
}
