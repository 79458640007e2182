package eventcmd

import (
	"slices"
	"strings"
	"testing"
)

func TestQueryItemKeepsEveryValue(t *testing.T) {
	escape := strings.NewReplacer(`,`, `\,`, `\`, `\\`)
	values := []string{"a", "a=b", "=", ",", "a,tag=b", `\`, `a\,b`, `\\,`, " a ", "*", "é\n"}
	for _, a := range values {
		for _, b := range values {
			var q queryItem
			err := q.UnmarshalText([]byte("tag=" + escape.Replace(a) + ",type=" + escape.Replace(b) + ",tag=" + escape.Replace(b)))
			if err != nil || !slices.Equal(q.item.Tags, []string{a, b}) || !slices.Equal(q.item.Types, []string{b}) {
				t.Errorf("%q and %q: got %q, %v", a, b, q.item, err)
			}
		}
	}
	for _, text := range []string{"", "a", "tag", "tag=", "tag=a,", ",tag=a", "tag=a,b", "tags=a", "tag=a, tag=b", "*,tag=a"} {
		if new(queryItem).UnmarshalText([]byte(text)) == nil {
			t.Errorf("%q was accepted", text)
		}
	}
}
