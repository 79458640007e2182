package http

import (
	"fmt"
	"testing"
)

// Proxies that compress responses weaken their ETags or add suffixes, and clients send those tags back.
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
	// one list in two header lines
	if a := f.post(t, path, events, "If-Match", `"1"`, "If-Match", `"6"`); a.StatusCode != 201 {
		t.Errorf("%d %s", a.StatusCode, a.body)
	}
}

// Reads evaluate If-Match and If-None-Match.
func TestReadPreconditions(t *testing.T) {
	f := open(t)
	f.must(t, "/v1/streams/a/k/events", events)
	position := decodeBody[outcome](t, f.post(t, "/v1/streams/a/k/events", events)).Position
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
	// A partial page has no ETag, so preconditions do not apply.
	if a := f.do("GET", "/v1/streams/a/k/events?limit=1", "", "If-None-Match", `"2"`); a.StatusCode != 200 {
		t.Errorf("%d %s", a.StatusCode, a.body)
	}
}

// HEAD returns the headers of GET without the events, even for streaming formats.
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
