package fields

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/api/jsonwalk"
)

// Dropped describes the fields of a payload that are not in a Set. It is zero if there are none.
type Dropped struct {
	// Bytes is their approximate size. Unlike their number, it is always lower for a set that keeps more of them.
	Bytes int
	// Paths has the first maxDroppedPaths distinct paths. A field of a binary message is named by its number, as in #3.
	// The key of a map is the caller's data, so it appears as *.
	Paths []string
}

const maxDroppedPaths = 8

// wholeField is Dropped.Paths for a field that is itself unknown, relative to that field.
var wholeField = []string{""}

// add adds what was dropped at or below the field with the given name.
func (d *Dropped) add(name string, below Dropped) {
	d.Bytes += below.Bytes
	for _, rest := range below.Paths {
		if len(d.Paths) == maxDroppedPaths {
			return
		}
		separator := "."
		if rest == "" || strings.HasPrefix(rest, "[]") {
			separator = ""
		}
		if path := name + separator + rest; !slices.Contains(d.Paths, path) {
			d.Paths = append(d.Paths, path)
		}
	}
}

// ScanJSON returns the fields of a JSON document that are not in the set. Malformed data and values of an unexpected
// type are left for the handler to reject.
func (s *Set) ScanJSON(data []byte) Dropped {
	if !jsondata.Valid(data) {
		return Dropped{}
	}
	return s.scanJSON(&s.Nodes[root], bytes.TrimSpace(data), maxDepth)
}

func (s *Set) scanJSON(n *node, value []byte, depth int) (dropped Dropped) {
	switch {
	case depth == 0:
	case n.Names != nil && value[0] == '{':
		members, _ := jsonwalk.Object(value)
		for name, member, ok := members.Next(); ok; name, member, ok = members.Next() {
			at := s.member(n, name)
			if at == none {
				dropped.add(string(name), Dropped{Bytes: len(name) + len(member), Paths: wholeField})
				continue
			}
			switch below := s.scanJSON(&s.Nodes[at], member, depth-1); {
			case below.Bytes == 0:
			case at == n.Other:
				dropped.add("*", below)
			default:
				dropped.add(string(name), below)
			}
		}
	case n.Items != none && value[0] == '[':
		elements, _ := jsonwalk.List(value)
		for element, ok := elements.Next(); ok; element, ok = elements.Next() {
			if below := s.scanJSON(&s.Nodes[n.Items], element, depth-1); below.Bytes > 0 {
				dropped.add("[]", below)
			}
		}
	}
	return dropped
}

// member returns the node for a member of an object, whose name may contain JSON escapes.
func (s *Set) member(object *node, name []byte) int {
	return s.named(object, string(jsonwalk.UnquoteName(name)))
}

// named returns the node for the member of an object that has a name.
func (s *Set) named(object *node, name string) int {
	found := object.Names[name]
	if found == none && s.IgnoreCase {
		for declared, at := range object.Names {
			if strings.EqualFold(declared, name) {
				found = max(found, at) // independent of the map's order
			}
		}
	}
	if found == none {
		return object.Other
	}
	return found
}

// ScanProtobuf is like ScanJSON, for a binary message. It finds nothing unless the set is from FromMessage.
func (s *Set) ScanProtobuf(data []byte) Dropped {
	return s.scanProtobuf(&s.Nodes[root], data, maxDepth)
}

func (s *Set) scanProtobuf(n *node, data []byte, depth int) (dropped Dropped) {
	for n.Numbers != nil && depth > 0 && len(data) > 0 {
		number, wireType, length := protowire.ConsumeField(data)
		if length < 0 {
			return Dropped{}
		}
		var below Dropped
		switch at := n.Numbers[number]; {
		case at == none:
			below = Dropped{Bytes: length, Paths: wholeField}
		case wireType == protowire.BytesType:
			_, _, tagLength := protowire.ConsumeTag(data)
			value, _ := protowire.ConsumeBytes(data[tagLength:])
			below = s.scanProtobuf(&s.Nodes[at], value, depth-1)
		}
		if below.Bytes > 0 {
			dropped.add("#"+strconv.Itoa(int(number)), below)
		}
		data = data[length:]
	}
	return dropped
}
