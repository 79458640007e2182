package http

import (
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// TestTextFinderAgainstModel uses letters whose cases differ in length, and bytes that are not UTF-8.
func TestTextFinderAgainstModel(t *testing.T) {
	letters := [][]string{{"k", "K", "\u212a"}, {"σ", "ς", "Σ"}, {"ⱥ", "Ⱥ"}, {"."}, {"😀"}, {"\xff"}}
	random := rand.New(rand.NewPCG(1, 2))
	word := func(length, alphabet int) (model string, spelled []string) {
		for range length {
			n := random.IntN(alphabet)
			model, spelled = model+fmt.Sprint(n), append(spelled, letters[n][random.IntN(len(letters[n]))])
		}
		return model, spelled
	}
	for range 2000 {
		textModel, text := word(1+random.IntN(3), len(letters)-1)
		valueModel, value := word(random.IntN(4*excerptRunes), len(letters))
		var want textMatch
		if at := strings.Index(valueModel, textModel); at >= 0 {
			end := at + len(text)
			part := func(from, to int) string { return strings.Join(value[max(from, 0):min(to, len(value))], "") }
			want = textMatch{"f", part(at-excerptRunes, at), part(at, end), part(end, end+excerptRunes)}
		}
		finder, err := parseText(query{"text": {strings.Join(text, "")}})
		if err != nil {
			t.Fatal(err)
		}
		var got textMatch
		if m := finder.in("f", []byte(strings.Join(value, ""))); m != nil {
			got = *m
		}
		if got != want {
			t.Fatalf("%q in %q: got %q, want %q", text, value, got, want)
		}
	}
}

// TestTextFinderInConvertedPayload uses a Protobuf message with a string, a bytes field and a field that its schema lacks.
func TestTextFinderInConvertedPayload(t *testing.T) {
	doc, data := []byte(`{"name":"\u003cAnn\u003e","note":"Ym9i"}`), []byte("\x0a\x05<Ann>\x12\x03bob\x1a\x03eve")
	for text, want := range map[string]bool{"<ann>": true, "bob": true, "eve": true, "kim": false} {
		finder := textFinder{text: []byte(text)}
		if m := finder.inPayload("data", doc, data); (m != nil) != want || finder.opaque != 0 {
			t.Errorf("%s: got %+v with %d opaque payloads", text, m, finder.opaque)
		}
	}
}

func TestTextSearch(t *testing.T) {
	f := open(t)
	binary := func(s string) string { return `"data_base64":"` + base64.StdEncoding.EncodeToString([]byte(s)) + `"` }
	f.must(t, "/v1/streams/a/Zo%C3%AB+1@x.org/events", `{"events":[{"type":"T"}]}`)
	for _, members := range []string{
		`"data":{"to":["ZO\u00cb+1\u0040x.org"]}`, `"data":{"to":"zoëë1@x-org"}`, `"metadata":{"actor":"zoë+1@x.org"}`, `"tags":["zoë+1@x.org"]`,
		`"id":"zoë+1@x.org"`, `"content_type":"text/plain","data":"Dear Zoë+1@x.org,"`, binary("\xff\x00zoë+1@x.org"), binary("\x1f\x8b\x08"),
		`"data":{"quote":"say \"hi\" \\ 100%","n":12345678901234567890}`,
	} {
		f.must(t, "/v1/streams/a/k/events", `{"events":[{"type":"T",`+members+`}]}`)
	}
	for _, c := range []struct{ text, more, want string }{
		{"zoë+1@x.org", "", "1:key:Zoë+1@x.org 2:data:ZOË+1@x.org 4:metadata.actor:zoë+1@x.org 5:tags:zoë+1@x.org 6:id:zoë+1@x.org 7:data:Zoë+1@x.org 8:data:zoë+1@x.org opaque:1"},
		{"zoë+1@x.org", "&where=offset%3D%3D2", "2:data:ZOË+1@x.org opaque:0"},
		{`"HI" \ 100%`, "", `10:data:"hi" \ 100% opaque:2`},
		{"12345678901234567890", "", "10:data:12345678901234567890 opaque:2"},
		{"u0040", "", "opaque:2"},
	} {
		for _, bounds := range []string{"", "&limit=1", "&max_scan=3&max_data_bytes=0"} {
			got, opaque := "", 0
			for next := "/v1/topics/a/events?text=" + url.QueryEscape(c.text) + c.more + bounds; next != ""; {
				page, _ := f.page(t, next)
				for _, e := range page.Events {
					got += fmt.Sprintf("%d:%s:%s ", e.Offset, e.Match.Field, e.Match.Text)
				}
				next, opaque = page.Next, opaque+page.Scan.Opaque
			}
			if got += fmt.Sprint("opaque:", opaque); got != c.want {
				t.Errorf("%s%s%s:\n got %s\nwant %s", c.text, c.more, bounds, got, c.want)
			}
		}
	}
	if page, a := f.page(t, "/v1/streams/a/k/events?text=nowhere"); page.Empty != noMatch || a.Header.Get("ETag") != "" {
		t.Errorf("a search without matches: %s, ETag %q", a.body, a.Header.Get("ETag"))
	}
	if a := f.do("GET", "/v1/topics/a/events?text=dear&envelope=cloudevents", ""); !strings.Contains(a.body, "Dear") || strings.Contains(a.body, `"match"`) {
		t.Errorf("CloudEvents: %s", a.body)
	}
	for query, field := range map[string]string{"text=": "text", "text=" + strings.Repeat("x", maxTextBytes+1): "text", "text=x&commit_ends=true": "commit_ends"} {
		wantProblem(t, f.do("GET", "/v1/topics/a/events?"+query, ""), 400, "invalid", field)
	}
	wantProblem(t, f.do("GET", "/v1/topics/a/events?text=x", "", "Accept", typeSSE), 400, "invalid", "text")
}

// statesByKey is a fake Entities in which the key determines the state.
type statesByKey struct{ Entities }

func (statesByKey) States(_ context.Context, _ gateway.Caller, q *gateway.StatesQuery) (gateway.States, error) {
	s := gateway.RevisionState{Revision: q.To, Origin: gateway.OriginHandler}
	switch q.Key {
	case "dropped":
		return gateway.States{}, errs.New(errs.NotFound, "no events")
	case "z-busy":
		return gateway.States{}, errs.New(errs.Busy, "too many requests")
	case "deleted":
		s.Origin = gateway.OriginDeleted
	case "failing":
		s.Origin, s.Reason = gateway.OriginUnavailable, "no handler"
	case "binary":
		s.State = &event.State{Payload: event.Payload{ContentType: "application/protobuf", Data: []byte{8, 5}}}
	default:
		s.State = &event.State{Payload: event.Payload{Data: fmt.Appendf(nil, `{"email":"%s\u0040x.org"}`, q.Key)}}
	}
	return gateway.States{States: []gateway.RevisionState{s}}, nil
}

func TestStateSearch(t *testing.T) {
	f := open(t)
	f.server.opts.Entities = statesByKey{}
	for _, key := range []string{"", "Ann", "binary", "bob", "deleted", "dropped", "failing", "joann", "joann"} {
		f.must(t, "/v1/streams/a/-/events?key="+key, `{"events":[{"type":"T"}]}`)
	}
	for _, bounds := range []string{"", "&limit=1", "&limit=5", "&max_scan_ms=1"} {
		var found []string
		var examined, opaque, unavailable uint64
		for next := "/v1/entities/a?text=ann@x.org" + bounds; next != ""; {
			page := decodeBody[stateSearchPage](t, f.do("GET", next, ""))
			for _, e := range page.Entities {
				found = append(found, fmt.Sprint(e.Key, " ", e.Revision, " ", e.Match.Text))
			}
			if (page.Scan.Unavailable > 0) != (page.Scan.Reason == "no handler") {
				t.Errorf("%s: %+v", next, page.Scan)
			}
			next, examined, opaque, unavailable = page.Next, examined+page.Scan.Examined, opaque+page.Scan.Opaque, unavailable+page.Scan.Unavailable
		}
		if !slices.Equal(found, []string{"Ann 1 Ann@x.org", "joann 2 ann@x.org"}) || examined != 4 || opaque != 1 || unavailable != 1 {
			t.Errorf("%q: found %q among %d states, with %d opaque and %d unavailable", bounds, found, examined, opaque, unavailable)
		}
	}
	wantProblem(t, f.do("GET", "/v1/entities/a", ""), 400, "invalid", "text")

	// An error is never reported as the absence of a match.
	f.must(t, "/v1/streams/a/z-busy/events", `{"events":[{"type":"T"}]}`)
	if a := f.do("GET", "/v1/entities/a?text=x&after=joann", ""); a.StatusCode != 429 {
		t.Errorf("a failed state: %d %s", a.StatusCode, a.body)
	}
}
