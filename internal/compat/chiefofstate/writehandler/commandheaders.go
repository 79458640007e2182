package writehandler

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

// Headers holds the request headers that accompany a command. It is encoded in entity.Call.Aside.
type Headers struct {
	// Propagated headers are sent to HandleCommand, Persisted headers are stored in the metadata of the resulting
	// events, and Trace headers are sent with every call.
	Propagated, Persisted, Trace []*cospb.Header
}

// lists returns the header lists in the order of their wire field numbers.
func (a *Headers) lists() [3]*[]*cospb.Header {
	return [3]*[]*cospb.Header{&a.Propagated, &a.Persisted, &a.Trace}
}

// encode returns the wire encoding of a, which is empty if there are no headers.
func (a *Headers) encode() (b []byte, err error) {
	for i, list := range a.lists() {
		for _, h := range *list {
			b = protowire.AppendTag(b, protowire.Number(i+1), protowire.BytesType)
			b = protowire.AppendVarint(b, uint64(proto.Size(h)))
			if b, err = (proto.MarshalOptions{}).MarshalAppend(b, h); err != nil {
				return nil, err
			}
		}
	}
	return b, nil
}

func decodeHeaders(b []byte) (a Headers, err error) {
	lists := a.lists()
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return a, protowire.ParseError(n)
		}
		b = b[n:]
		if kind != protowire.BytesType || number < 1 || int(number) > len(lists) {
			return a, fmt.Errorf("command headers have unknown field %d", number)
		}
		one, n := protowire.ConsumeBytes(b)
		if n < 0 {
			return a, protowire.ParseError(n)
		}
		b = b[n:]
		h := &cospb.Header{}
		if err := proto.Unmarshal(one, h); err != nil {
			return a, err
		}
		*lists[number-1] = append(*lists[number-1], h)
	}
	return a, nil
}
