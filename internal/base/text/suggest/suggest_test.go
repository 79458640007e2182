package suggest

import (
	"strings"
	"testing"
)

func TestDistance(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want int
	}{
		{"", "", 0}, {"abc", "", 3}, {"", "ab", 2}, {"orders", "orders", 0}, {"ordres", "orders", 1},
		{"order", "orders", 1}, {"kitten", "sitting", 3},
	} {
		if got := Distance(c.a, c.b); got != c.want {
			t.Errorf("Distance(%q, %q) = %d, want %d", c.a, c.b, got, c.want)
		}
	}
}

func TestDidYouMean(t *testing.T) {
	long := strings.Repeat("x", maxWordLength)
	known := []string{"topic", "topics", "key_prefix", "id", long}
	for word, name := range map[string]string{
		"tpoic": "topic", "TOPICS": "topics", "keyPrefix": "key_prefix", "key-prefix": "key_prefix",
		"di": "id", "sq": "", "shipping": "", long + "x": "",
	} {
		want := ""
		if name != "" {
			want = "; did you mean " + name + "?"
		}
		if got := DidYouMean(word, known); got != want {
			t.Errorf("DidYouMean(%q) = %q, want %q", word, got, want)
		}
	}
}
