package dns

import (
	"context"
	"encoding/binary"
	"net"
	"strings"
	"testing"
)

// zone maps each DNS question to the data of its records.
type zone map[question][][]byte

type question struct {
	name string
	kind uint16
}

const (
	typeA    = 1
	typeAAAA = 28
	typeSRV  = 33

	noSuchName = 3
	refused    = 5
)

// serve answers DNS queries over UDP until the test ends, and returns a resolver that uses it. Names outside the zone
// do not exist. Names with a nil list get a server error.
func serve(t *testing.T, z zone) *net.Resolver {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	t.Cleanup(func() {
		conn.Close()
		<-ended
	})
	go func() {
		defer close(ended)
		packet := make([]byte, 4096)
		for {
			n, from, err := conn.ReadFrom(packet)
			if err != nil {
				return
			}
			_, _ = conn.WriteTo(z.answer(packet[:n]), from)
		}
	}()
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", conn.LocalAddr().String())
	}}
}

// answer builds a response from the question and records whose names point back to it.
func (z zone) answer(query []byte) []byte {
	q, end := readQuestion(query)
	data, known := z[q]
	out := append([]byte{}, query[:end]...)
	flags := uint16(0x8180) // response, recursion desired and available
	switch {
	case known && data == nil:
		flags |= refused
	case !known && !z.exists(q.name):
		flags |= noSuchName
	}
	binary.BigEndian.PutUint16(out[2:], flags)
	binary.BigEndian.PutUint16(out[6:], uint16(len(data)))
	clear(out[8:12]) // no authority or additional records
	for _, d := range data {
		out = append(out, 0xc0, 12) // pointer to the name at byte 12
		out = binary.BigEndian.AppendUint16(out, q.kind)
		out = append(out, 0, 1, 0, 0, 0, 1) // class IN, TTL of one second
		out = binary.BigEndian.AppendUint16(out, uint16(len(d)))
		out = append(out, d...)
	}
	return out
}

func (z zone) exists(name string) bool {
	for q := range z {
		if q.name == name {
			return true
		}
	}
	return false
}

func readQuestion(query []byte) (question, int) {
	var name strings.Builder
	at := 12
	for query[at] != 0 {
		size := int(query[at])
		name.Write(query[at+1 : at+1+size])
		name.WriteByte('.')
		at += 1 + size
	}
	return question{name.String(), binary.BigEndian.Uint16(query[at+1:])}, at + 5
}

func srv(port uint16, target string) []byte {
	data := binary.BigEndian.AppendUint16([]byte{0, 10, 0, 5}, port) // priority 10, weight 5
	for label := range strings.SplitSeq(strings.TrimSuffix(target, "."), ".") {
		if label != "" {
			data = append(append(data, byte(len(label))), label...)
		}
	}
	return append(data, 0)
}
