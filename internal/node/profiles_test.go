package node

import (
	"bytes"
	"net/http"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// The admin listener supports the paths and parameters of net/http/pprof.
func TestProfiles(t *testing.T) {
	c := testConfig(t, t.TempDir())
	c.Admin = "127.0.0.1:0"
	n := start(t, c)
	defer http.DefaultClient.CloseIdleConnections()
	const zipped = "\x1f\x8b"
	for path, want := range map[string]string{
		"":                       "full goroutine stack dump",
		"heap":                   zipped,
		"heap?debug=1&gc=1":      "heap profile",
		"goroutine?debug=2":      "goroutine ",
		"heap?seconds=0.01":      zipped,
		"heap?seconds=1&debug=1": "incompatible",
		"profile?seconds=0.01":   zipped,
		"trace?seconds=0.01":     "go 1.",
		"cmdline":                "test",
		"symbol":                 "num_symbols: 1",
		"nothing":                "Unknown profile",
	} {
		if status, body := ask(t, "http://"+n.AdminAddr()+"/debug/pprof/"+path, ""); !strings.Contains(body, want) {
			t.Errorf("%s: %d %.80q", path, status, body)
		}
	}
}

// The delta of two identical profiles sums to zero, and every ID and string that it references exists.
func TestProfileDelta(t *testing.T) {
	var same bytes.Buffer
	if err := pprof.Lookup("threadcreate").WriteTo(&same, 0); err != nil {
		t.Fatal(err)
	}
	delta, err := profileDelta(same.Bytes(), same.Bytes(), time.Second)
	if err != nil {
		t.Fatal(err)
	}
	plain, err := inflate(delta)
	if err != nil {
		t.Fatal(err)
	}
	var texts, sum, samples uint64
	named, there := map[uint64]bool{}, map[uint64]bool{}
	eachField(t, plain, func(number protowire.Number, value []byte) {
		switch number {
		case stringTableField:
			texts++
		case 2:
			samples++
			eachField(t, value, func(number protowire.Number, value []byte) {
				if number == 1 {
					named[numberOf(value)] = true
				} else if number == 2 {
					sum += numberOf(value)
				}
			})
		case 4:
			eachField(t, value, func(number protowire.Number, value []byte) {
				if number == 1 {
					there[numberOf(value)] = true
				}
			})
		}
	})
	if samples == 0 || samples%2 != 0 || sum != 0 || texts == 0 {
		t.Errorf("%d samples add up to %d", samples, int64(sum))
	}
	for id := range named {
		if !there[id] {
			t.Errorf("location %d is missing", id)
		}
	}
}

// eachField calls field for each field of a message, with the contents of length-delimited fields and the encoded value
// of others.
func eachField(t *testing.T, b []byte, field func(protowire.Number, []byte)) {
	t.Helper()
	for len(b) > 0 {
		number, kind, n := protowire.ConsumeTag(b)
		m := protowire.ConsumeFieldValue(number, kind, b[max(n, 0):])
		if n < 0 || m < 0 {
			t.Fatal("the profile is malformed")
		}
		value := b[n : n+m]
		if kind == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(value)
		}
		field(number, value)
		b = b[n+m:]
	}
}

func numberOf(b []byte) uint64 {
	v, _ := protowire.ConsumeVarint(b)
	return v
}
