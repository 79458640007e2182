package event

import (
	"bytes"
	"hash/maphash"

	"github.com/gesta-db/gesta/api/wire"
)

// SameSource reports whether two canonical events have the same source. As in CloudEvents, source and ID together
// identify an event, so two producers can use the same IDs.
func SameSource(a, b []byte) bool { return bytes.Equal(SourceOf(a), SourceOf(b)) }

// SourceOf returns the source of a canonical event. It relies on the fields being in ascending order.
func SourceOf(b []byte) []byte {
	const number = 7
	for f := (wire.Field{}); len(b) > 0; {
		rest, ok := f.Next(b)
		if !ok || f.Number > number {
			return nil
		}
		if f.Is(number, wire.Bytes) {
			return f.Bytes
		}
		b = rest
	}
	return nil
}

// duplicateEvents returns the first two events of a stream that have the same ID and source.
func (s *dupFinder) duplicateEvents(events []Prepared) (first, second int, found bool) {
	hash := func(seed maphash.Seed, i int) uint64 {
		return maphash.Bytes(seed, events[i].ID) ^ maphash.Bytes(seed, SourceOf(events[i].Bytes))*31
	}
	equal := func(i, j int) bool {
		return bytes.Equal(events[i].ID, events[j].ID) && SameSource(events[i].Bytes, events[j].Bytes)
	}
	return s.firstDuplicate(len(events), hash, equal)
}
