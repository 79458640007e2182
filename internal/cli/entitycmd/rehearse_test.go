package entitycmd

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/event"
)

func TestAllowedChanges(t *testing.T) {
	for _, c := range []struct{ before, after, allow, want string }{
		{`{"a":1,"b":"<"}`, `{"b": "\u003c", "a": 1.0}`, "k.x", ""},
		{`{"a":9007199254740992}`, `{"a":9007199254740993}`, "k.x", "a;"},
		{`{"a":null,"b":"1","c":[]}`, `{"b":1,"c":{}}`, "k.x", "a;b;c;"},
		{`{"a":[{"b":1,"c":1}]}`, `{"a":[{"b":2,"c":2},3]}`, "k.a[].b", "a[].c;a[];"},
		{`{"a":{"x":{"b":1,"c":1}}}`, `{"a":{"x":{"b":2,"c":2}}}`, "k.a.*.b", "a.x.c;"},
		{`{"a":{"b":1},"ab":1}`, `{"a":{"b":2},"ab":2}`, "k.a", "ab;"},
		{`{"eu":1}`, `{"eu":2}`, "k.eu", "eu;"}, // names the other kind
		{`[1]`, `[2]`, "k[]", ""},
		{"\x01", "\x02", "k.x", ";"},
		{"\x01", "{}", "k", ""},
	} {
		allowed, err := parseAllowedChanges([]string{c.allow}, []string{"k", "k.eu"})
		if err != nil {
			t.Fatal(err)
		}
		r := kindRehearsal{allowed: allowed["k"]}
		var got string
		for d := range differences(event.Payload{Data: []byte(c.before)}, event.Payload{Data: []byte(c.after)}) {
			if !r.allows(d.Path) {
				got += d.Path.String() + ";"
			}
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestRehearsalReportIsBounded(t *testing.T) {
	r := newRehearsalReport("k", false)
	for i := range 1000 {
		f := finding{Type: findingChanged, Subject: fmt.Sprint(i)}
		r.add(entityResult{key: f.Subject, findings: []finding{f, f}})
	}
	others := r.Findings[len(r.Findings)-1]
	if len(r.Findings) != maxFindingsPerType+1 || others.Entities != 1000-maxFindingsPerType || r.Failed != 1000 {
		t.Errorf("got %d findings, of which the last is %+v", len(r.Findings), others)
	}
}
