package stabletext

import (
	"crypto/sha256"
	"fmt"
	"testing"
	"unicode"
)

func TestQuoteOfEveryCharacterEqualsGo126(t *testing.T) {
	const want = "2be882b557cd7832f050860921a64b5ed4da4da2bdd8a615230fcae4202d503d" // of %q in Go 1.26.8
	hash := sha256.New()
	for r := range rune(unicode.MaxRune + 1) {
		fmt.Fprintln(hash, Quote([]string{string(r), "a\xff\""}))
	}
	if got := fmt.Sprintf("%x", hash.Sum(nil)); got != want {
		t.Errorf("the hash of all quoted characters is %s, want %s", got, want)
	}
}
