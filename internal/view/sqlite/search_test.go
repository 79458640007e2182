package sqlite

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode"
	"unicode/utf16"

	"golang.org/x/text/unicode/norm"
)

const createSearch = `create virtual table s using fts5(text, tokenize = gesta);
	insert into s (s, rank) values ('secure-delete', 1);`

func TestSearchFindsWhatPeopleType(t *testing.T) {
	c := openMemory(t, createSearch)
	// The stored text has the expected match in guillemets, and must not be found if it has none.
	for marked, typed := range map[string]string{
		"«Łódź»": "lodz", "«Lodz»": "ŁÓDŹ", "«Søren» «Æbelø»": "soren aebelo", "«Đà» «Nẵng»": "da nang",
		"«Αθήνα»": "ΑΘΗΝΑ", "«οδός» «1»": "ΟΔΟΣ 1", "«Straße»": "STRASSE", "«strasse»": "STRAẞE", "«Ёлка»": "елка",
		"«İzmir» «ılık»": "izmir ILIK", "«cafe\u0301»": "café", "«שָׁלוֹם»": "שלום", "«أَحْمَد»": "احمد",
		"«ﬁsh» «ＡＢ１»": "fish ab1", "«Gesta»™ «db»": "gesta db", "«Donau\u00addampf»": "donaudampf",
		"«Donaudampf»": "donau\u00addampf", "«good»🥰 «stuff»": "good stuff", "«goods»": "good ❤️ 🦄",
		"苹果«手机»壳": "手机", "苹果手机«壳»": "壳", "苹果手机壳": "机手", "新«iPhone»手机": "iphone", "東京の«天気»予報": "天気",
		"アイス«コーヒー»": "ｺｰﾋｰ", "«ガス»": "ｶﾞｽ", "ガス": "カス", "ฉันกิน«ข้าว»ผัด": "ข้าว", "ฉันกินข้าวผัด": "ขาว",
		"«١٢٣» «९०»": "123 90", "«서울에서»": "서울", "«किताब»": "किताब", "काम": "कम",
		`["«Th\u00e9\u00e2tre»"]`: "Théâtre", `{"a":"one\n«two»"}`: "two", `"«\ud842\udfb7»\ud842\u91ce"`: "𠮷",
		"東京、都内": "京都", "東京 都内": "京都", "«東京»、«都内»": "東京、都内", "«東京»。«都内»": "都内 東京", "«ジョン»・スミス": "ジョン",
		"«Hawai»ʻ«i» «Island»": "hawaii island", "«Hawai»ʻ«i»": "Hawai'i", "«O»’«Brien»'s «pub»": "obrien pub",
		"l'«amour»": "amour", "«rock»'«n»'«roll»": "rocknroll", "dogs' bowl": "dogsbowl", `"«d»\u2019«Arc»"`: "darc", "a'b'c'd'«e»'«f»": "ef",
		`["\u00e9"]`: "u00e9", `C:\«new»`: "new", `["C:\\«new»"]`: "new",
	} {
		stored := strings.NewReplacer("«", "", "»", "").Replace(marked)
		if stored == marked {
			marked = ""
		}
		column(t, c, "insert into s values (?)", stored)
		if got := column(t, c, "select highlight(s, 0, '«', '»') from s(search_terms(?))", typed); got != marked {
			t.Errorf("%s in %s: got %q, want %q", typed, stored, got, marked)
		}
		column(t, c, "delete from s; insert into s (s) values ('integrity-check')")
	}
}

func TestSearchSyntaxRankingAndSnippets(t *testing.T) {
	c := openMemory(t, createSearch+"insert into s values ('from Łódź by train to old Kraków'), ('Łódź, Łódź'), ('東京の天気 🦄 5₿'),"+
		"('in Hawaiʻi now 大阪、神戸')")
	for match, want := range map[string]string{
		"lodz": "2 1", "ŁÓD*": "2 1", "lod": "", "lodz NOT krakow": "2", `"old KRAKOW"`: "1", "^lodz": "2",
		"NEAR(lodz train, 1)": "1", "NEAR(lodz krakow, 1)": "", "text: 天気": "3", "京都 OR train": "1",
		"🦄": "3", "₿": "3", `"in hawaii"`: "4", `"hawaii now"`: "4", `"in hawai'i now"`: "4", `"大阪 神戸"`: "4", "阪神": "",
	} {
		if got := column(t, c, "select rowid from s where s match ? order by rank", match); got != want {
			t.Errorf("%s finds %q, want %q", match, got, want)
		}
	}
	if got := column(t, c, "select snippet(s, 0, '[', ']', '…', 2) from s('krakow')"); got != "…old [Kraków]" {
		t.Errorf("the snippet is %q", got)
	}
}

func terms(text string) (all []string) {
	for t := range tokens(text, hasJSONEscapes([]byte(text))) {
		all = append(all, string(t.term))
	}
	return all
}

func TestEveryLetterEqualsItsOtherForms(t *testing.T) {
	for r := range rune(0x20000) {
		if !unicode.IsLetter(r) {
			continue
		}
		text := string(r)
		want := terms(text)
		for _, other := range []string{strings.ToUpper(text), strings.ToLower(text), norm.NFD.String(text)} {
			if other != text && !slices.Equal(terms(other), want) {
				t.Errorf("%+q has the terms %+q, but %+q has %+q", text, want, other, terms(other))
			}
		}
	}
}

func FuzzTokens(f *testing.F) {
	for _, seed := range []string{"½ ゟ ﷺ น้ำ 𠮷", "\u0301a\xff\x00b", `["\ud842"]`, `"\u12`, strings.Repeat("é", 2*maxTermBytes)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		end := 0
		for token := range tokens(text, hasJSONEscapes([]byte(text))) {
			if token.start < end || token.end < token.start || token.end > len(text) {
				t.Fatalf("the token %+v follows one that ends at %d", token, end)
			}
			end = token.end
		}
		var escaped []byte
		for _, unit := range utf16.Encode([]rune(text)) {
			escaped = fmt.Appendf(escaped, `\u%04x`, unit)
		}
		if got := terms(`"` + string(escaped) + `"`); !json.Valid([]byte(text)) && !slices.Equal(got, terms(text)) {
			t.Errorf("as JSON, the text has the terms %q, want %q", got, terms(text))
		}
	})
}
