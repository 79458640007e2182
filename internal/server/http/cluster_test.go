package http

import (
	"net/http"
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
	"github.com/gesta-db/gesta/internal/limits"
)

func TestCluster(t *testing.T) {
	f := open(t)
	all := message[gestav1.ClusterStatusResponse](t, f.do("GET", "/v1/cluster", ""))
	if all.ClusterId != "c1" || all.NodeId != "n1" || len(all.Nodes) != 3 || all.Nodes[1].GrpcAddress != "n2:7070" || all.Nodes[0].AppendsPerSecond != 7 || all.Nodes[0].Processors != 0.5 || all.Nodes[0].Replicas[0].Role != "leader" {
		t.Fatalf("%+v", all)
	}
	if g := all.Groups; all.Tolerates != 1 || len(g) != 1 || len(g[0].Voters) != 3 || !g[0].Settled || all.Nodes[0].Feature != 1 {
		t.Errorf("%+v", all)
	}
	if a := f.post(t, "/v1/cluster/nodes", `{"node_id":"n4","peer_address":"n4:7090"}`); a.StatusCode != http.StatusNoContent {
		t.Fatalf("%d %s", a.StatusCode, a.body)
	}
	if all = message[gestav1.ClusterStatusResponse](t, f.do("GET", "/v1/cluster", "")); len(all.Expected) != 1 || all.Expected[0].PeerAddress != "n4:7090" {
		t.Errorf("%+v", all.Expected)
	}
	wantProblem(t, f.post(t, "/v1/cluster/nodes", `{"node_id":"n2","peer_address":"n4:7090"}`), 409, "exists", "")
	wantProblem(t, f.do("POST", "/v1/cluster/nodes", `{}`), 415, "invalid", "Content-Type")
	wantProblem(t, f.post(t, "/v1/cluster/nodes", `{"node_id":"n5"}`), 400, "invalid", "peer_address")
	one := message[gestav1.ClusterNode](t, f.do("GET", "/v1/cluster/nodes/n2", ""))
	if one.State != gateway.NodeReady || one.DiskFreeBytes != 100 || one.GetMemoryBytes() != 5 {
		t.Fatalf("%+v", one)
	}
	wantProblem(t, f.do("GET", "/v1/cluster/nodes/nope", ""), 404, "not_found", "")
	for _, c := range []struct {
		what, state string
	}{{"drain", gateway.NodeDraining}, {"undrain", gateway.NodeReady}} {
		if a := f.do("POST", "/v1/cluster/nodes/n2/"+c.what, ""); a.StatusCode != http.StatusNoContent {
			t.Fatalf("%s: %d %s", c.what, a.StatusCode, a.body)
		}
		if got := message[gestav1.ClusterNode](t, f.do("GET", "/v1/cluster/nodes/n2", "")); got.State != c.state {
			t.Errorf("after %s it is %s", c.what, got.State)
		}
		wantProblem(t, f.do("POST", "/v1/cluster/nodes/nope/"+c.what, ""), 404, "not_found", "")
	}
	for _, name := range []string{"n3", "n2"} {
		if a := f.do("DELETE", "/v1/cluster/nodes/"+name, ""); a.StatusCode != http.StatusNoContent {
			t.Fatalf("%d %s", a.StatusCode, a.body)
		}
	}
	wantProblem(t, f.do("DELETE", "/v1/cluster/nodes/n2", ""), 404, "not_found", "")
	wantProblem(t, f.do("DELETE", "/v1/cluster/nodes/n1", ""), 409, "conflict", "")
}

func TestShards(t *testing.T) {
	f := open(t)
	if a := f.post(t, "/v1/shards/1/transfer", `{"node_id":"n3"}`); a.StatusCode != http.StatusNoContent {
		t.Fatalf("%d %s", a.StatusCode, a.body)
	}
	made := message[gestav1.Shard](t, f.post(t, "/v1/shards", `{"factor":1}`))
	if made.Shard != 2 || made.Factor != 1 || strings.Join(made.NodeIds, ",") != "n1" {
		t.Errorf("%+v", made)
	}
	if again := message[gestav1.Shard](t, f.post(t, "/v1/shards", `{}`)); again.Shard != 3 || again.Factor != 3 {
		t.Errorf("%+v", again)
	}
	if a := f.post(t, "/v1/shards/2/move", `{"from_node_id":"n1","to_node_id":"n2"}`); a.StatusCode != http.StatusNoContent {
		t.Fatalf("%d %s", a.StatusCode, a.body)
	}
	wantProblem(t, f.post(t, "/v1/shards/1/move", `{"from_node_id":"n1","to_node_id":"n2"}`), 409, "conflict", "")
	wantProblem(t, f.post(t, "/v1/shards/2/move", `{"to_node_id":"n2"}`), 400, "invalid", "from_node_id")
	wantProblem(t, f.post(t, "/v1/shards/2/move", `{"from_node_id":"n1","to_node_id":"n9"}`), 404, "not_found", "")
	wantProblem(t, f.post(t, "/v1/shards/0/move", `{"from_node_id":"n1","to_node_id":"n2"}`), 400, "invalid", "shard")
	if more := message[gestav1.Shard](t, f.post(t, "/v1/shards/2/replicate", `{"factor":3}`)); more.Factor != 3 || len(more.NodeIds) != 3 {
		t.Errorf("%+v", more)
	}
	wantProblem(t, f.post(t, "/v1/shards/2/replicate", `{"factor":2}`), 400, "invalid", "factor")
	wantProblem(t, f.post(t, "/v1/shards/2/replicate", `{}`), 400, "invalid", "factor")
	wantProblem(t, f.post(t, "/v1/shards/0/replicate", `{"factor":3}`), 400, "invalid", "shard")
	wantProblem(t, f.post(t, "/v1/shards/9/replicate", `{"factor":3}`), 404, "not_found", "shard")
	wantProblem(t, f.do("POST", "/v1/shards/2/replicate", `{"factor":3}`), 415, "invalid", "Content-Type")
	if more := message[gestav1.Shard](t, f.post(t, "/v1/shards/2/replicate", `{"factor":5}`)); more.Factor != 5 || len(more.NodeIds) != 3 {
		t.Errorf("%+v", more)
	}
	wantProblem(t, f.post(t, "/v1/shards/2/replicate", `{"factor":3}`), 409, "conflict", "")
	list := message[gestav1.ListShardsResponse](t, f.do("GET", "/v1/shards", ""))
	if len(list.Shards) != 3 || list.Shards[0].Leader != "n3" {
		t.Errorf("%+v", list)
	}
	wantProblem(t, f.post(t, "/v1/shards", `{"factor":2}`), 400, "invalid", "factor")
	wantProblem(t, f.post(t, "/v1/shards", `{"factors":3}`), 400, "invalid", "body")
	wantProblem(t, f.do("POST", "/v1/shards", `{}`), 415, "invalid", "Content-Type")
	wantProblem(t, f.post(t, "/v1/shards/9/transfer", `{"node_id":"n3"}`), 404, "not_found", "shard")
	wantProblem(t, f.post(t, "/v1/shards/1/transfer", `{}`), 400, "invalid", "node_id")
	wantProblem(t, f.post(t, "/v1/shards/x/transfer", `{"node_id":"n3"}`), 400, "invalid", "shard")
}

func TestClusterHeads(t *testing.T) {
	f := open(t)
	for path, status := range map[string]int{
		"/v1/cluster": 200, "/v1/cluster?x=1": 400, "/v1/cluster/nodes/n1": 200, "/v1/cluster/nodes/n1?x=1": 400, "/v1/cluster/nodes/nope": 404,
		"/v1/shards": 200, "/v1/shards?x=1": 400,
	} {
		if a := f.do("HEAD", path, ""); a.StatusCode != status {
			t.Errorf("HEAD %s: %d", path, a.StatusCode)
		}
	}
}

func TestWithoutClusterItIsUnsupported(t *testing.T) {
	f := open(t)
	l := limits.Default()
	f.server.Open(gateway.New(gateway.Options{Log: gatewaytest.Log(f.topics, f.shard), Topics: f.topics, Cursors: f.cursors, Limits: &l}))
	wantProblem(t, f.do("GET", "/v1/cluster", ""), 501, "unsupported", "")
	wantProblem(t, f.do("DELETE", "/v1/cluster/nodes/n1", ""), 501, "unsupported", "")
}
