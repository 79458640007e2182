package wire

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/handling"
)

// ErrPairs is returned for a message with more than Options.MostPairs metadata entries. Its value is part of the
// released API, so its wording cannot change.
const ErrPairs = TooMany("there are too many entries of metadata")

// Pairs encodes or decodes a string map as a list sorted by name. The last value of a duplicate name wins.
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

// entry encodes or decodes a map entry. Both fields are written even if they are empty.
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

// maxEntries is the number of entries that Map decodes. It skips the rest.
const maxEntries = 1024

// Map encodes or decodes a string map. Entries are written in order of their names.
func (c *Codec) Map(number uint32, m *map[string]string) {
	if c.writing {
		var room [8]string // stack-allocated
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
		if len(*m) < maxEntries {
			(*m)[p.Name] = p.Value
		}
		c.Close()
	}
}

// Names interns frequently repeated strings, such as kinds, commands and media types. It is not safe for concurrent
// use.
type Names map[string]string

// Limits on the number and length of interned strings. Strings beyond them are copied.
const (
	maxNames     = 256
	maxNameBytes = 128
)

func (n Names) of(b []byte) string {
	if s, ok := n[string(b)]; ok {
		return s
	}
	s := string(b)
	if len(n) < maxNames && len(s) <= maxNameBytes {
		n[s] = s
	}
	return s
}
