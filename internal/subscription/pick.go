package subscription

// pick selects the next batch from the window. It preserves the order of each stream, and omits streams that have a
// hold or an event in flight.
func (c *Core) pick() []*item {
	c.scan++
	if c.set.Strict {
		return c.pickFirst()
	}
	if c.health.batchSize == 1 && c.health.probing() {
		return c.pickProbe()
	}
	var picked []*item
	bytes := 0
	for _, it := range c.window {
		if !c.due(it) {
			continue
		}
		if bytes += len(it.event.Recorded); len(picked) > 0 && bytes > c.set.BatchBytes {
			break
		}
		if picked = append(picked, it); len(picked) == c.health.batchSize {
			break
		}
	}
	return picked
}

// due reports whether an event can be sent now, together with the earlier events of its stream that this scan selected.
func (c *Core) due(it *item) bool {
	s := it.stream
	return it.state == waiting && !s.held && s.inFlight == 0
}

func (c *Core) pickFirst() []*item {
	for _, it := range c.window {
		if it.state != done && !it.stream.held {
			return []*item{it}
		}
	}
	return nil
}

// pickProbe selects one event from the stream that failed least recently, to provide evidence about a failure. While
// there is a suspect, only streams that have not failed since their last success qualify.
func (c *Core) pickProbe() []*item {
	var best *item
	for _, it := range c.window {
		s := it.stream
		if s.scanned == c.scan || !c.due(it) {
			continue
		}
		s.scanned = c.scan
		if best == nil || s.failed < best.stream.failed {
			best = it
		}
		if s.failed == 0 {
			break
		}
	}
	if best == nil || best.stream.failed != 0 && c.health.suspect != nil {
		return nil
	}
	return []*item{best}
}
