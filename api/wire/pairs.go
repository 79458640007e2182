package wire

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/handling"
)

// ErrPairs is why a message with more than Options.MostPairs entries of metadata is not read to its end.
const ErrPairs = TooMany("too many metadata entries")

// Pairs is a map of texts, as a list sorted by name. Of two entries with one name the last counts.
func (c *Codec) Pairs(number uint32, list *[]handling.Pair) {
	for i := 0; c.Open(number, i < len(*list)); i++ {
		if c.writing {
			c.entry(&(*list)[i])
		} else {
			c.readPair(list)
		}
		c.Close()
	}
}

func (c *Codec) readPair(list *[]handling.Pair) {
	var p handling.Pair
	c.entry(&p)
	byName := func(p handling.Pair, name string) int { return strings.Compare(p.Name, name) }
	at, found := slices.BinarySearchFunc(*list, p.Name, byName)
	if found {
		(*list)[at] = p
		return
	}
	if *list = slices.Insert(*list, at, p); c.options.MostPairs > 0 && len(*list) > c.options.MostPairs {
		c.Fail(ErrPairs)
	}
}

// entry is one of a map: both its fields are written, also when they are empty.
func (c *Codec) entry(p *handling.Pair) {
	if c.writing {
		c.b = append(binary.AppendUvarint(append(c.b, 1<<3|2), uint64(len(p.Name))), p.Name...)
		c.b = append(binary.AppendUvarint(append(c.b, 2<<3|2), uint64(len(p.Value))), p.Value...)
		c.visited = true
		return
	}
	for c.Fields("entry") {
		c.Text(1, &p.Name)
		c.Text(2, &p.Value)
	}
}

// mostEntries is how many entries of a Map are read; what comes after them is passed over.
const mostEntries = 1024

// Map is a map of texts, written in the order of its names.
func (c *Codec) Map(number uint32, m *map[string]string) {
	if c.writing {
		var room [8]string // on the stack
		names := room[:0]
		for name := range *m {
			names = append(names, name)
		}
		slices.Sort(names)
		for _, name := range names {
			c.Open(number, true)
			c.entry(&handling.Pair{Name: name, Value: (*m)[name]})
			c.Close()
		}
		return
	}
	for c.Open(number, true) {
		var p handling.Pair
		c.entry(&p)
		if *m == nil {
			*m = map[string]string{}
		}
		if len(*m) < mostEntries {
			(*m)[p.Name] = p.Value
		}
		c.Close()
	}
}

// Names keeps texts that come again and again: kinds, commands and media types. It is used by one goroutine.
type Names map[string]string

// Past these each is copied: so many are kept, and none of more bytes than a topic's name.
const (
	mostNames   = 256
	longestName = 128
)

func (n Names) of(b []byte) string {
	if s, ok := n[string(b)]; ok {
		return s
	}
	s := string(b)
	if len(n) < mostNames && len(s) <= longestName {
		n[s] = s
	}
	return s
}
