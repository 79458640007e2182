package repository

// NewestMeta returns the newest known state of the meta group, even if it follows a damaged checkpoint.
func (c *Catalog) NewestMeta() (m Meta, found bool) {
	switch {
	case c.laterMeta != nil:
		return *c.laterMeta, true
	case len(c.Metas) > 0:
		return c.Metas[len(c.Metas)-1], true
	}
	return m, false
}
