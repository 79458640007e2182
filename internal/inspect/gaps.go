package inspect

import (
	"path/filepath"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/shard"
)

// gaps knows which events removals have taken out of a log's files: no others may be missing. It is for a log that begins later than it did, or has compacted
// segments; others have none.
type gaps struct {
	o      seglog.Options
	sealed []seglog.Segment
	first  uint64       // offset of the first event that is kept
	next   int          // the first sealed segment behind those that were entered
	lists  []event.List // what is gone from segments, from that of the event before on
}

// findGaps looks for what was removed from a log; nil when that is nothing. Why says what is wrong with how the log begins.
func findGaps(o seglog.Options) (g *gaps, why string, err error) {
	names, err := o.FS.List(o.Dir)
	if err != nil {
		return nil, "", err
	}
	g = &gaps{o: o, first: 1}
	begins, compacted := uint64(0), false
	for _, name := range names {
		first, ok := seglog.ParseName(name)
		if !ok {
			continue
		}
		if begins == 0 {
			begins = first
		}
		if s, err := seglog.Describe(o, first); err == nil { // what is damaged is reported elsewhere
			g.sealed = append(g.sealed, s)
			compacted = compacted || s.Generation > 0
		}
	}
	if begins > 1 {
		r, err := g.newest()
		if err != nil {
			return nil, "", err
		}
		if r == nil || r.Entry < begins {
			return g, "the log starts here, but no removal record accounts for the earlier entries", nil
		}
		g.first = r.Offset
		return g, "", nil
	}
	if !compacted {
		return nil, "", nil
	}
	return g, "", nil
}

// newest finds the newest removal. It ends its segment, unless that is not sealed: then the log is read.
func (g *gaps) newest() (*event.Removal, error) {
	for i := len(g.sealed) - 1; i >= 0; i-- {
		if r := g.removal(g.sealed[i].Last); r != nil {
			return r, nil
		}
	}
	var found *event.Removal
	_, err := seglog.Verify(g.o, func(e seglog.Entry, _ string, _ int64) error {
		if r := removalIn(e); r != nil {
			found = r
		}
		return nil
	})
	return found, err
}

// removal reads a removal from a sealed segment; nil when there is none at this entry.
func (g *gaps) removal(entry uint64) *event.Removal {
	for _, s := range g.sealed {
		if s.First > entry || s.Last < entry {
			continue
		}
		if e, err := seglog.ReadSealed(g.o, s.First, entry); err == nil {
			return removalIn(e)
		}
	}
	return nil
}

func removalIn(e seglog.Entry) *event.Removal {
	if e.Type != seglog.TypeRecords || len(e.Data) == 0 {
		return nil
	}
	f := shard.Fold{Compacted: true}
	if f.Entry(e) != nil {
		return nil
	}
	return f.Removal
}

// enter learns what is gone from the segments up to one. A compacted segment's generation is the removal that says it.
func (g *gaps) enter(segment string) {
	first, _ := seglog.ParseName(filepath.Base(segment))
	for ; g.next < len(g.sealed) && g.sealed[g.next].First <= first; g.next++ {
		s := g.sealed[g.next]
		if s.Generation == 0 {
			continue
		}
		if r := g.removal(s.Generation); r != nil {
			for _, list := range r.Lists {
				if list.Segment == s.First {
					g.lists = append(g.lists, list)
				}
			}
		}
	}
}

// explained counts the offsets from one on that were removed, up to the first that was not.
func (g *gaps) explained(from, to uint64) uint64 {
	offset := max(from, min(g.first, to))
	for ; offset < to; offset++ {
		gone := false
		for i := range g.lists {
			gone = gone || g.lists[i].Gone.Has(offset)
		}
		if !gone {
			break
		}
	}
	if offset == to && len(g.lists) > 1 {
		g.lists = g.lists[len(g.lists)-1:]
	}
	return offset - from
}

// leftOut reports whether entries are in compacted segments alone, which need not have them.
func (g *gaps) leftOut(from, to uint64) bool {
	for _, s := range g.sealed {
		if s.First <= from && from <= s.Last && s.Generation > 0 {
			from = s.Last + 1
		}
	}
	return from > to
}
