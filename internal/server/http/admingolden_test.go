package http

import (
	"flag"
	"fmt"
	"maps"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var record = flag.Bool("record", false, "regenerate testdata/admin.txt; use only to add cases")

// adminRequests lists valid and invalid admin API requests, each as a method, a path and a body.
const adminRequests = `
GET /v1/topics
GET /v1/topics?limit=1
GET /v1/topics?limit=1&after=a&prefix=
GET /v1/topics?limit=0
GET /v1/topics?limit=10001
GET /v1/topics?limit=x
GET /v1/topics?nothing=1
GET /v1/topics?limit=1&limit=2
GET /v1/topics?prefix=%ff
GET /v1/topics/a
GET /v1/topics/a?x=1
GET /v1/topics/none
GET /v1/topics/NOT
PUT /v1/topics/c {}
PUT /v1/topics/c {}
PUT /v1/topics/d {"shards":[1]}
PUT /v1/topics/e {"partitions":1}
PUT /v1/topics/f {"colocate":"a"}
PUT /v1/topics/g {"colocate":"none"}
PUT /v1/topics/g {"partitions":2,"shards":[1]}
PUT /v1/topics/g {"partitions":"2"}
PUT /v1/topics/g {"partitions":-2}
PUT /v1/topics/g {"partitions":60000}
PUT /v1/topics/g {"partitions":null,"replicas":1}
PUT /v1/topics/g {"shards":1}
PUT /v1/topics/g {
PUT /v1/topics/g
PUT /v1/topics/NOT {}
GET /v1/topics/a/streams
GET /v1/topics/a/streams?limit=1
GET /v1/topics/a/streams?after=&limit=1
GET /v1/topics/none/streams
GET /v1/topics/a/counts?from=1970-01-01&to=1970-01-03&buckets=2
GET /v1/topics/a/counts?buckets=0
GET /v1/topics/a/counts?buckets=x
GET /v1/topics/a/counts?buckets=10001
GET /v1/topics/a/counts?from=yesterday
GET /v1/topics/none/counts
GET /v1/cursors
PUT /v1/cursors/r {"position":"POSITION"}
PUT /v1/cursors/r {"position":"POSITION","expected_position":""}
PUT /v1/cursors/s {"position":"POSITION"}
PUT /v1/cursors/s {"position":"AQ"}
PUT /v1/cursors/s {"position":1}
PUT /v1/cursors/s {"place":1}
PUT /v1/cursors/NOT {"position":"POSITION"}
GET /v1/cursors/r
GET /v1/cursors/none
GET /v1/cursors
GET /v1/cursors?limit=1
GET /v1/cursors?limit=1&after=r
DELETE /v1/cursors/r
DELETE /v1/cursors/r
DELETE /v1/cursors/r?x=1
GET /v1/status
GET /v1/status?x=1
GET /v1/cluster?x=1
GET /v1/cluster/nodes/n2
POST /v1/cluster/nodes {"node_id":"n4","peer_address":"n4:7090"}
POST /v1/cluster/nodes {"node_id":4,"peer_address":"n4:7090"}
POST /v1/cluster/nodes {"node":"n4"}
POST /v1/cluster/nodes?x=1 {"node_id":"n5","peer_address":"<&>\u2028é\u0001"}
POST /v1/cluster/nodes {"node_id":"n5","peer_address":"<&>\u2028é\u0001"}
GET /v1/cluster
POST /v1/cluster/nodes/n2/drain
POST /v1/cluster/nodes/n2/drain?x=1
POST /v1/cluster/nodes/n2/undrain
GET /v1/shards
GET /v1/shards?x=1
POST /v1/shards {"factor":1}
POST /v1/shards {"factor":-1}
POST /v1/shards {"replicas":1}
POST /v1/shards/2/move {"from_node_id":"n1","to_node_id":"n2"}
POST /v1/shards/x/move {"from_node_id":"n1","to_node_id":"n2"}
POST /v1/shards/-1/move {"from_node_id":"n1","to_node_id":"n2"}
POST /v1/shards/2/replicate {"factor":3}
POST /v1/shards/x/replicate {"factor":3}
POST /v1/shards/2/transfer {"node_id":"n3"}
POST /v1/shards/2/transfer?x=1 {"node_id":"n3"}
DELETE /v1/cluster/nodes/n3?accept_data_loss=maybe
DELETE /v1/cluster/nodes/n3?accept_data_loss=true
DELETE /v1/cluster/nodes/n2?x=1
DELETE /v1/cluster/nodes/n2
HEAD /v1/topics/a
HEAD /v1/cursors/s
PATCH /v1/shards
DELETE /v1/topics/a
GET /v1/cluster/nodes
`

// volatileFields matches times that differ between runs.
var volatileFields = regexp.MustCompile(`("uptime_seconds": )[0-9.e-]+`)

// replay sends adminRequests and returns the responses with their headers.
func replay(t *testing.T) string {
	f := open(t, "a", "b")
	f.must(t, "/v1/streams/a/k%3C/events", `{"events":[{"type":"T","id":"1"}]}`)
	at := f.must(t, "/v1/streams/a/l/events", `{"events":[{"type":"T","id":"2"}]}`).Position
	var out strings.Builder
	c := generatedContract()
	for line := range strings.Lines(strings.TrimSpace(adminRequests)) {
		method, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		path, body, hasBody := strings.Cut(rest, " ")
		var headers []string
		if hasBody {
			headers = []string{"Content-Type", "application/json"}
		}
		a := f.do(method, path, strings.ReplaceAll(body, "POSITION", at), headers...)
		pattern := f.pattern(httptest.NewRequest(method, path, nil))
		if c.at(c.doc, "paths", pattern, strings.ToLower(method)) != nil {
			if reason := c.check(pattern, method, "application/json", body, false, a); reason != "" {
				t.Errorf("violates the generated contract: %s", reason)
			}
		}
		fmt.Fprintf(&out, "> %s\n%d\n", strings.TrimSpace(line), a.StatusCode)
		for _, name := range slices.Sorted(maps.Keys(a.Header)) {
			fmt.Fprintf(&out, "%s: %s\n", name, a.Header.Get(name))
		}
		fmt.Fprintln(&out, strings.ReplaceAll(volatileFields.ReplaceAllString(a.body, "${1}…"), at, "POSITION"))
	}
	return out.String()
}

// Programs parse this JSON and operators compare it, so it must stay the same byte for byte.
func TestAdminResponsesAreStable(t *testing.T) {
	got := strings.Split(replay(t), "\n> ")
	if *record {
		if err := os.WriteFile("testdata/admin.txt", []byte(strings.Join(got, "\n> ")), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	text, err := os.ReadFile("testdata/admin.txt")
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(string(text), "\n> ")
	for i := range max(len(got), len(want)) {
		if i >= len(got) || i >= len(want) || got[i] != want[i] {
			t.Errorf("got\n%s\nwant\n%s", slices.Concat(got, []string{"nothing"})[min(i, len(got))], slices.Concat(want, []string{"nothing"})[min(i, len(want))])
		}
	}
}
