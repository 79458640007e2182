package http

import (
	"strings"
	"testing"
)

// Invalid UTF-8 is never accepted as a string. Otherwise two different Latin-1 subjects would map to one stream.
func TestInvalidUTF8IsRejected(t *testing.T) {
	f := open(t, "a")
	for _, c := range []struct {
		method, path, body string
		headers            []string
		field              string
	}{
		{"POST", "/v1/topics/a/events", "{}", []string{"Content-Type", typeJSON, "Ce-Type", "T", "Ce-Subject", "Ren\xe9e"}, "Ce-Subject"},
		{"POST", "/v1/topics/a/events", "{}", []string{"Content-Type", typeJSON, "Ce-Type", "T", "Ce-Subject", "Ren%E9e"}, "Ce-Subject"},
		{"POST", "/v1/topics/a/events", "{}", []string{"Content-Type", typeJSON, "Ce-Type", "T", "Ce-Id", "%C0%A0"}, "Ce-Id"},
		{"POST", "/v1/topics/a/events", "{}", []string{"Content-Type", typeJSON, "Ce-Type", "T", "Ce-Id", "%ED%A0%80"}, "Ce-Id"},
		{"POST", "/v1/topics/a/events", "{}", []string{"Content-Type", typeJSON, "Ce-Type", "T", "Ce-Actor", "Ren\xe9e"}, "Ce-Actor"},
		{"POST", "/v1/topics/a/events", "caf\xe9", []string{"Content-Type", "text/plain", "Ce-Type", "T"}, "body"},
		{"POST", "/v1/topics/a/events", `{"a":"Jos` + "\xe9" + `"}`, []string{"Content-Type", typeJSON, "Ce-Type", "T"}, "body"},
		{"POST", "/v1/topics/a/events", `{"a":"Jos` + "\xe9" + `"}`, []string{"Ce-Type", "T"}, "body"},
		{"POST", "/v1/topics/a/events", `{"key":"\ud800","events":[{"type":"T"}]}`, []string{"Content-Type", typeJSON}, "key"},
		{"POST", "/v1/topics/a/events", `{"events":[{"type":"T","content_type":"text/plain","data":"\ud800"}]}`, []string{"Content-Type", typeJSON}, "events[0].data"},
		{"POST", "/v1/topics/a/events", `{"specversion":"1.0","source":"s","type":"T","subject":"\udc00"}`, []string{"Content-Type", typeCloudEvent}, "body"},
		{"POST", "/v1/streams/a/%E9/events", events, []string{"Content-Type", typeJSON}, "key"},
		{"GET", "/v1/topics/a/events?tag=%E9", "", nil, "tag"},
		{"GET", "/v1/topics/a/streams?prefix=%E9", "", nil, "prefix"},
		{"POST", "/v1/entities/a/k/commands/Do", `{"a":"Jos` + "\xe9" + `"}`, []string{"Content-Type", typeJSON}, "body"},
		{"POST", "/v1/entities/a/k/commands/Do", "caf\xe9", []string{"Content-Type", "text/plain"}, "body"},
		{"POST", "/v1/entities/a/k/commands/Do", "{}", []string{"Content-Type", typeJSON, "Ce-Actor", "Ren%E9e"}, "Ce-Actor"},
	} {
		wantProblem(t, f.do(c.method, c.path, c.body, c.headers...), 400, "invalid", c.field)
	}
	if p, _ := f.page(t, "/v1/topics/a/events"); len(p.Events) != 0 {
		t.Errorf("events were written unexpectedly: %+v", p.Events)
	}
}

// Header values are unquoted, and then decoded.
func TestQuotedAttributes(t *testing.T) {
	f := open(t)
	for value, want := range map[string]string{
		`"com.example.note taken"`: "com.example.note taken", `"a \"b\" \\c"`: `a "b" \c`, `"caf%C3%A9"`: "café", `"a" and "b"`: `"a" and "b"`,
		`"open`: `"open`, `%22kept%22`: `"kept"`, `plain`: "plain", "Zo\u00eb": "Zo\u00eb", `"\"`: `"\"`,
	} {
		a := f.do("POST", "/v1/topics/a/events", "{}", "Content-Type", typeJSON, "Ce-Type", value, "Ce-Specversion", `"1.0"`)
		if a.StatusCode != 201 {
			t.Errorf("%s: %s", value, a.body)
			continue
		}
		if p, _ := f.page(t, "/v1/topics/a/events?direction=backwards&limit=1"); p.Events[0].Type != want {
			t.Errorf("%s became %q, want %q", value, p.Events[0].Type, want)
		}
	}
}

// JSON is accepted with a byte order mark or in UTF-16. A body that is meant to be JSON but is invalid is rejected.
func TestBodyEncodings(t *testing.T) {
	in16 := "\xff\xfe{\x00\"\x00a\x00\"\x00:\x001\x00}\x00\r\x00\n\x00"
	for _, c := range []struct{ contentType, body, want string }{
		{typeJSON, "\ufeff{\"a\":1}\n", `"content_type":"application/json","data":{"a":1}}`},
		{typeJSON, in16, `"content_type":"application/json","data":{"a":1}}`},
		{typeJSON, "{\r\n \"a\": 1\r\n}\r\n", "\"data\":{\r\n \"a\": 1\r\n}}"},
		{"", "\ufeff{\"a\":1}", `,"data":{"a":1}}`},
		{"", "hello", `"content_type":"text/plain","data":"hello"}`},
		{"", "\x00\xff", `"data_base64":"AP8="}`},
		{"text/plain", "[INFO] started", `"content_type":"text/plain","data":"[INFO] started"}`},
		{"text/plain; charset=iso-8859-1", "caf\xe9", `"data_base64":`},
		{"", "[INFO] started", ""}, {"", "\n{\"a\":1,}", ""}, {typeJSON, `{"a":1,}`, ""}, {typeJSON, "// by hand\n{}", ""},
		{"application/x+json", "{", ""}, {typeJSON, "\n", ""},
	} {
		f := open(t)
		a := f.do("POST", "/v1/streams/a/k/events", c.body, "Content-Type", c.contentType, "Ce-Type", "T")
		if c.want == "" {
			wantProblem(t, a, 400, "invalid", "body")
			continue
		}
		if a.StatusCode != 201 {
			t.Errorf("%q: %s", c.body, a.body)
			continue
		}
		if _, a := f.page(t, "/v1/streams/a/k/events"); !strings.Contains(a.body, c.want) {
			t.Errorf("%q as %q: %s", c.body, c.contentType, a.body)
		}
	}
	for _, body := range []string{"\ufeff" + events, "\r\n" + events + "\r\n"} {
		f := open(t)
		f.must(t, "/v1/streams/a/k/events", body)
	}
}

// An empty batch is valid, and creates neither events nor a topic.
func TestEmptyBatch(t *testing.T) {
	f := open(t)
	for _, path := range []string{"/v1/topics/x/events", "/v1/streams/x/k/events"} {
		if a := f.do("POST", path, " [ ] ", "Content-Type", typeCloudBatch); a.StatusCode != 204 || a.body != "" {
			t.Errorf("%s: %d %s", path, a.StatusCode, a.body)
		}
	}
	wantProblem(t, f.do("POST", "/v1/topics/X/events", "[]", "Content-Type", typeCloudBatch), 400, "invalid", "topic")
	wantProblem(t, f.do("GET", "/v1/topics/x", ""), 404, "not_found", "")
}
