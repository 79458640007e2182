package http

import (
	"fmt"
	"testing"
)

// Proxies that compress answers make their ETags weak, or add to them; clients send back what they got.
func TestListedAndWeakTags(t *testing.T) {
	f := open(t)
	path := "/v1/streams/a/k/events"
	f.must(t, path, events)
	for i, c := range []struct {
		value  string
		status int
	}{
		{`W/"1"`, 201}, {`"1", "2"`, 201}, {`"7",W/"3" , "9"`, 201}, {`"4-gzip"`, 201}, {`W/"5;gzip"`, 201}, {`"1", "2"`, 412}, {`W/"5"`, 412},
	} {
		if a := f.post(t, path, events, "If-Match", c.value); a.StatusCode != c.status {
			t.Errorf("%d: %s: %d %s", i, c.value, a.StatusCode, a.body)
		}
	}
	if a := f.post(t, path, events, "If-Match", `"1"`, "If-Match", `"6"`); a.StatusCode != 201 { // one list in two lines
		t.Errorf("%d %s", a.StatusCode, a.body)
	}
}

// What is read is compared with what the client has.
func TestPreconditionsOfReads(t *testing.T) {
	f := open(t)
	f.must(t, "/v1/streams/a/k/events", events)
	position := into[outcome](t, f.post(t, "/v1/streams/a/k/events", events)).Position
	f.do("PUT", "/v1/cursors/c", fmt.Sprintf(`{"position":%q}`, position), "Content-Type", typeJSON)
	for _, path := range []string{"/v1/streams/a/k/events", "/v1/cursors/c", "/v1/entities/a/k/events"} {
		tag := f.do("GET", path, "").Header.Get("Etag")
		for _, method := range []string{"GET", "HEAD"} {
			for _, c := range []struct {
				header, value string
				status        int
			}{
				{"If-None-Match", tag, 304}, {"If-None-Match", `"x", W/` + tag, 304}, {"If-None-Match", "*", 304}, {"If-None-Match", `"99"`, 200},
				{"If-Match", tag, 200}, {"If-Match", "*", 200}, {"If-Match", `"98", "99"`, 412}, {"If-None-Match", "nonsense", 200},
			} {
				a := f.do(method, path, "", c.header, c.value)
				if a.StatusCode != c.status || a.Header.Get("Etag") != tag || c.status == 304 && a.body != "" {
					t.Errorf("%s %s %s: %s: %d, ETag %s, %s", method, path, c.header, c.value, a.StatusCode, a.Header.Get("Etag"), a.body)
				}
			}
		}
	}
	const state = "/v1/entities/account/k/state"
	tag := f.do("GET", state, "").Header.Get("Etag")
	if a := f.do("GET", state, "", "If-None-Match", tag); a.StatusCode != 304 {
		t.Errorf("a state: %d %s", a.StatusCode, a.body)
	}
	if a := f.do("GET", state, "", "If-Match", `"99"`); a.StatusCode != 412 {
		t.Errorf("a state: %d %s", a.StatusCode, a.body)
	}
	// A page that does not show the whole has no ETag, and nothing to compare.
	if a := f.do("GET", "/v1/streams/a/k/events?limit=1", "", "If-None-Match", `"2"`); a.StatusCode != 200 {
		t.Errorf("%d %s", a.StatusCode, a.body)
	}
}

// HEAD tells what GET does, without the events; also where those could have no end.
func TestHeadOfEvents(t *testing.T) {
	f := open(t)
	fill(t, f, 2)
	for path, header := range map[string]string{"/v1/topics/a/events?limit=1": "Link", "/v1/shards/1/events": "Gesta-Position", "/v1/entities/a/x/events": "Gesta-Revision"} {
		if a := f.do("HEAD", path, "", "Accept", typeSSE); a.StatusCode != 200 || a.Header.Get(header) == "" {
			t.Errorf("%s: %d %v", path, a.StatusCode, a.Header)
		}
	}
	for _, path := range []string{"/v1/topics/none/events", "/v1/shards/9/events"} {
		if a := f.do("HEAD", path, ""); a.StatusCode != 404 {
			t.Errorf("%s: %d", path, a.StatusCode)
		}
	}
}
