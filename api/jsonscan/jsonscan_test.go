package jsonscan

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

const sample = `{"id": "0123456789abcdef", "n": -12.5e+3, "list": [0, true, false, null, {}, ["]"]], "é": "a\"\u00e9\\"}`

// checkAgainstLibrary compares the scanner with encoding/json on the first value of b.
func checkAgainstLibrary(t *testing.T, b []byte) {
	t.Helper()
	start := SkipSpace(b, 0)
	end := CheckValue(b, start)
	if valid := end >= 0 && SkipSpace(b, end) == len(b); valid != json.Valid(b) {
		t.Fatalf("CheckValue(%q) = %d, but json.Valid = %v", b, end, !valid)
	}
	if got := ValueEnd(b, start); got < start || got > len(b) {
		t.Fatalf("ValueEnd(%q) = %d, which is out of range", b, got)
	}
	if end < 0 {
		return
	}
	var want json.RawMessage
	if err := json.NewDecoder(bytes.NewReader(b)).Decode(&want); err != nil || !bytes.Equal(b[start:end], want) {
		t.Fatalf("CheckValue(%q) = %d, but the library reads %q, %v", b, end, want, err)
	}
	for _, rest := range []string{"", `,"é\\": 12345`, ":1", "]]", "}}", " 1", "\n"} {
		text := slices.Concat(b[:end], []byte(rest))
		if got := ValueEnd(text, start); got != end {
			t.Fatalf("ValueEnd(%q) = %d, want %d", text, got, end)
		}
		if want[0] != '"' {
			continue
		}
		wantPlain := !slices.ContainsFunc(want, func(c byte) bool { return c == '\\' || c >= utf8.RuneSelf })
		if got, plain := CheckString(text, start); got != end || plain != wantPlain {
			t.Fatalf("CheckString(%q) = %d, %v, want %d, %v", text, got, plain, end, wantPlain)
		}
	}
}

func FuzzScan(f *testing.F) {
	for _, seed := range []string{sample, sample[:40], ` "12345678\\\"" `, `"\u12"`, "[\n\t1\r]", "01", "-", "nul", ""} {
		f.Add([]byte(seed))
	}
	f.Fuzz(checkAgainstLibrary)
}

// TestStrings puts quotes and backslashes at every position of a word, in valid and malformed strings.
func TestStrings(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	parts := []string{"a", "#]", "1234567", `"`, `\`, `\\`, `\"`, `\u00e9`, "é", "\n"}
	for range 20_000 {
		b := []byte(`"`)
		for range rng.IntN(12) {
			b = append(b, parts[rng.IntN(len(parts))]...)
		}
		want := 1
		for ; want < len(b) && b[want] != '"'; want++ {
			if b[want] == '\\' {
				want++
			}
		}
		want = min(want, len(b))
		if got := ClosingQuote(b, 0); got != want {
			t.Fatalf("ClosingQuote(%q) = %d, want %d", b, got, want)
		}
		checkAgainstLibrary(t, b)
	}
}

func TestValueEndOfMalformedInput(t *testing.T) {
	for text, want := range map[string]string{
		`,1`: ``, `}`: ``, `tru,1`: `tru`, `"a"b,1`: `"a"b`, `[1},2`: `[1}`, `[1, 2`: `[1, 2`, `"a,\`: `"a,\`,
	} {
		if got := text[:ValueEnd([]byte(text), 0)]; got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestNoAllocations(t *testing.T) {
	b := []byte(sample)
	allocations := testing.AllocsPerRun(10, func() {
		ValueEnd(b, 0)
		CheckValue(b, 0)
	})
	if allocations != 0 {
		t.Errorf("got %v allocations", allocations)
	}
}

func BenchmarkValueEnd(b *testing.B) {
	for name, text := range map[string]string{"mixed": sample, "text": `"` + strings.Repeat("lorem ipsum ", 80) + `"`} {
		b.Run(name, func(b *testing.B) {
			doc := []byte(text)
			b.SetBytes(int64(len(doc)))
			for b.Loop() {
				ValueEnd(doc, 0)
			}
		})
	}
}
