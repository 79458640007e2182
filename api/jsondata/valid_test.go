package jsondata

import (
	"encoding/json"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"
)

func validJSON(b []byte) bool { return utf8.Valid(b) && json.Valid(b) }

// maxDepth is the nesting limit of encoding/json.
const maxDepth = 10_000

var documents = []string{
	`{"id": "0123456789abcdef", "n": -12.5e+3, "list": [1, 0, 0.1, true, false, null, {}, []], "text": "a\"b\\c\u00e9\n", "é": "ü€😀"}`,
	"[\n\t{\"a\":1}\r\n]", `"text"`, `12345678901234567890`, ` null `, `{"a":{"b":{"c":[[[[]]]]}}}`, `0`, `-0.0E-1`,
	strings.Repeat("[", maxDepth) + strings.Repeat("]", maxDepth), strings.Repeat("[", maxDepth+1) + strings.Repeat("]", maxDepth+1), "", " ",
}

// TestValid compares Valid with the standard library, including on documents with one byte changed or removed.
func TestValid(t *testing.T) {
	const special = `"\{}[],:-+.eE0123456789tfnu `
	rng := rand.New(rand.NewPCG(1, 2))
	for _, d := range documents {
		if got, want := Valid([]byte(d)), validJSON([]byte(d)); got != want {
			t.Errorf("%.80q: %v", d, got)
		}
		for range 3000 {
			if len(d) == 0 || len(d) > 1000 {
				break
			}
			b := []byte(d)
			at := rng.IntN(len(b))
			switch rng.IntN(3) {
			case 0:
				b[at] = special[rng.IntN(len(special))]
			case 1:
				b[at] = byte(rng.IntN(256))
			default:
				b = append(b[:at], b[at+1:]...)
			}
			if got, want := Valid(b), validJSON(b); got != want {
				t.Fatalf("%q: %v", b, got)
			}
		}
	}
}

func FuzzValid(f *testing.F) {
	for _, d := range documents {
		if len(d) < 1000 {
			f.Add([]byte(d))
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if got, want := Valid(b), validJSON(b); got != want {
			t.Errorf("%q: %v", b, got)
		}
	})
}

func BenchmarkValid(b *testing.B) {
	value := []byte(`{"id":"` + strings.Repeat("abcdefghij klmno", 15) + `","total":12.5,"tags":["a","b"]}`)
	for name, valid := range map[string]func([]byte) bool{"here": Valid, "library": validJSON} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(value)))
			for range b.N {
				if !valid(value) {
					b.Fatal("no JSON")
				}
			}
		})
	}
}
