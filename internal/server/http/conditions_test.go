package http

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
)

// A condition that is not understood completely is rejected, because any part of it may be what protects the commit.
func TestInvalidConditions(t *testing.T) {
	f := open(t, "a")
	const events, query = `"events":[{"type":"E"}]`, "conditions[0].fail_if_events_match"
	for path, rest := range map[string]string{"/v1/streams/a/k/events": events, "/v1/topics/a/events": events, "/v1/commits": `"streams":[{"topic":"a",` + events + `}]`} {
		body := func(conditions string) string { return `{"conditions":` + conditions + `,` + rest + `}` }
		f.must(t, path, body(`[{"topic":"a","fail_if_events_match":{"items":[{"types":["X"],"tags":null}]},"after":null}]`))
		wantProblem(t, f.post(t, path, body(`[{"topic":"b"}]`)), http.StatusNotFound, "not_found", "conditions[0]")
		wantProblem(t, f.post(t, path, body(`[`+strings.Repeat(`{"topic":"a"},`, 8)+`{"topic":"a"}]`)), http.StatusRequestEntityTooLarge, "too_large", "conditions")
		for conditions, field := range map[string]string{
			`{}`: "conditions", `[1]`: "conditions[0]", `[{}]`: "conditions[0].topic", `[{"topic":"a"},{"topic":7}]`: "conditions[1].topic",
			`[{"topic":"a","after":"7"}]`:                                      "conditions[0].after",
			`[{"topic":"a","topic":"a"}]`:                                      "conditions[0].topic",
			`[{"topic":"a","query":{}}]`:                                       "conditions[0].query",
			`[{"topic":"a","fail_if_events_match":[]}]`:                        query,
			`[{"topic":"a","fail_if_events_match":{"items":[{"tag":["x"]}]}}]`: query + ".items[0].tag",
			`[{"topic":"a","fail_if_events_match":{"items":[{"tags":"x"}]}}]`:  query + ".items[0].tags",
			`[{"topic":"a","fail_if_events_match":{"items":[{"tags":[""]}]}}]`: query + ".items[0].tags[0]",
		} {
			wantProblem(t, f.post(t, path, body(conditions)), http.StatusBadRequest, "invalid", field)
		}
	}
}

func TestInvalidQueryParameter(t *testing.T) {
	f := open(t, "a")
	get := func(query string) response {
		return f.do("GET", "/v1/topics/a/events?query="+url.QueryEscape(query), "")
	}
	for query, field := range map[string]string{``: "query", `tag=x`: "query", `{"item":[]}`: "query.item", `{"items":[{"types":[""]}]}`: "query"} {
		wantProblem(t, get(query), http.StatusBadRequest, "invalid", field)
	}
	wantProblem(t, get(`{"items":[`+strings.Repeat(`{},`, 16)+`{}]}`), http.StatusRequestEntityTooLarge, "too_large", "query")
}
