package sqlite

import (
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	lib "modernc.org/sqlite/lib"
)

// maxCheckedPattern limits the work of checkLike, which runs before SQLite applies its own limit.
const maxCheckedPattern = 256

// checkLike takes a pattern, a value, an escape character and the number of a check. The check fails if LIKE would have
// another result if it ignored accents and the case of all letters. It returns the pattern.
func checkLike(r Result, args arguments) {
	r.value(args.at(0))
	pattern := borrow(args.at(0).Bytes())
	text := borrow(args.at(1).Bytes())
	basePattern := baseLetters(pattern)
	baseText := baseLetters(text)
	if basePattern == pattern && baseText == text {
		return
	}
	escape, _ := utf8.DecodeRune(args.at(2).Bytes())
	// Ignoring differences can only add matches, and most rows do not match.
	if len(pattern) > maxCheckedPattern ||
		(r.c.like(basePattern, baseText, escape) && !r.c.like(pattern, text, escape)) {
		r.c.failedChecks |= 1 << uint(args.at(3).Int())
	}
}

func (c *Conn) like(pattern, text string, escape rune) bool {
	p, freePattern := c.cString(pattern)
	defer freePattern()
	t, freeText := c.cString(text)
	defer freeText()
	return lib.Xsqlite3_strlike(c.tls, p, t, uint32(escape)) == 0
}

// letterVariants has the letters that common collations equate with another one, although Unicode does not decompose them.
var letterVariants = map[rune]rune{'ß': 's', 'ø': 'o', 'ł': 'l', 'đ': 'd', 'ð': 'd', 'ħ': 'h'}

// commonBaseLetters caches baseLetter for the alphabets at the start of Unicode, which include Latin, Greek and Cyrillic.
var commonBaseLetters = sync.OnceValue(func() []rune {
	letters := make([]rune, 0x2000)
	for i := range letters {
		letters[i] = baseLetter(rune(i))
	}
	return letters
})

func isASCII(text string) bool {
	for i := range len(text) {
		if text[i] >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

func baseLetters(text string) string {
	if isASCII(text) {
		return text
	}
	common := commonBaseLetters()
	return strings.Map(func(letter rune) rune {
		if int(letter) < len(common) {
			return common[letter]
		}
		return baseLetter(letter)
	}, text)
}

// baseLetter returns a letter outside ASCII in lower case and without its accents.
func baseLetter(letter rune) rune {
	if letter < utf8.RuneSelf {
		return letter
	}
	if parts := norm.NFD.PropertiesString(string(letter)).Decomposition(); parts != nil {
		letter, _ = utf8.DecodeRune(parts)
	}
	letter = unicode.ToLower(unicode.ToUpper(letter))
	if base, ok := letterVariants[letter]; ok {
		return base
	}
	return letter
}
