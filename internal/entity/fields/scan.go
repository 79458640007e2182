package fields

import (
	"bytes"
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
	// First is the path of the first one. A field of a binary message is named by its number, as in #3.
	First string
}

// add adds what was dropped at or below the field with the given name.
func (d *Dropped) add(name string, below Dropped) {
	switch {
	case d.Bytes > 0:
	case below.First == "" || strings.HasPrefix(below.First, "[]"):
		d.First = name + below.First
	default:
		d.First = name + "." + below.First
	}
	d.Bytes += below.Bytes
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
			below := Dropped{Bytes: len(name) + len(member)}
			if at := s.member(n, name); at != none {
				below = s.scanJSON(&s.Nodes[at], member, depth-1)
			}
			if below.Bytes > 0 {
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
	name = jsonwalk.UnquoteName(name)
	found := object.Names[string(name)]
	if found == none && s.IgnoreCase {
		for declared, at := range object.Names {
			if strings.EqualFold(declared, string(name)) {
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
			below.Bytes = length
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
