package stabletext

import (
	"crypto/sha256"
	"fmt"
	"testing"
	"unicode"
)

func TestCaseOfEveryCharacterEqualsGo126(t *testing.T) {
	const want = "c7b753b996aa27c664c8ff2e7ce40652683154b4ec85d0bd8def1ef888c9cbba" // of the package strings in Go 1.26.8
	hash := sha256.New()
	for r := range rune(unicode.MaxRune + 1) {
		text := string(r) + "aB\xff"
		fmt.Fprintln(hash, ToLower(text), ToUpper(text))
	}
	if got := fmt.Sprintf("%x", hash.Sum(nil)); got != want {
		t.Errorf("the hash of all converted characters is %s, want %s", got, want)
	}
}
