package integration

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testcluster"
)

// The cluster calls keep the statuses, error codes and fields that released versions return.
func TestClusterAdminOverHTTP(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		conf := testcluster.DefaultConfig(t)
		conf.Cluster.NodeID = "n1"
		n := start(t, conf)
		for _, c := range []struct {
			method, path, body string
			status             int
			code, field        string
		}{
			{"GET", "/v1/cluster/nodes/n9", "", 404, "not_found", ""},
			{"POST", "/v1/cluster/nodes", `{"node_id":"n4"}`, 400, "invalid", "peer_address"},
			{"POST", "/v1/cluster/nodes", `{"peer_address":"127.0.0.1:1"}`, 400, "invalid", "node_id"},
			{"POST", "/v1/cluster/nodes", `{"node_id":"a b","peer_address":"127.0.0.1:1"}`, 400, "invalid", "node_id"},
			{"POST", "/v1/cluster/nodes", `{"node_id":"n4","peer_address":"n4"}`, 400, "invalid", "peer_address"},
			{"POST", "/v1/cluster/nodes/n9/drain", "", 404, "not_found", ""},
			{"POST", "/v1/cluster/nodes/n9/undrain", "", 404, "not_found", ""},
			{"POST", "/v1/shards", `{"factor":2}`, 400, "invalid", "factor"},
			{"POST", "/v1/shards", `{"factor":1}`, 201, "", ""},
			{"POST", "/v1/shards/2/move", `{"from_node_id":"n1"}`, 400, "invalid", "to_node_id"},
			{"POST", "/v1/shards/0/move", `{"from_node_id":"n1","to_node_id":"n2"}`, 400, "invalid", "shard"},
			{"POST", "/v1/shards/9/move", `{"from_node_id":"n1","to_node_id":"n2"}`, 404, "not_found", "shard"},
			{"POST", "/v1/shards/2/replicate", `{"factor":4}`, 400, "invalid", "factor"},
			{"POST", "/v1/shards/0/replicate", `{"factor":3}`, 400, "invalid", "shard"},
			{"POST", "/v1/shards/9/replicate", `{"factor":3}`, 404, "not_found", "shard"},
			{"POST", "/v1/shards/2/transfer", `{"node_id":"n9"}`, 404, "not_found", ""},
			{"POST", "/v1/shards/2/transfer", `{}`, 400, "invalid", "node_id"},
			{"DELETE", "/v1/cluster/nodes/n9", "", 404, "not_found", ""},
			{"DELETE", "/v1/cluster/nodes/n1", "", 409, "conflict", ""},
			{"GET", "/v1/cluster", "", 200, "", ""},
			{"GET", "/v1/cluster/nodes/n1", "", 200, "", ""},
			{"GET", "/v1/shards", "", 200, "", ""},
		} {
			q, err := http.NewRequestWithContext(t.Context(), c.method, "http://"+n.HTTPAddr()+c.path, strings.NewReader(c.body))
			if err != nil {
				t.Fatal(err)
			}
			if c.body != "" {
				q.Header.Set("Content-Type", "application/json")
			}
			r, err := testcluster.HTTPClient(t).Do(q)
			if err != nil {
				t.Fatal(err)
			}
			var got struct{ Code, Field string }
			err = json.NewDecoder(r.Body).Decode(&got)
			r.Body.Close()
			if err != nil || r.StatusCode != c.status || got.Code != c.code || got.Field != c.field {
				t.Errorf("%s %s %s: got %d %+v (%v), want %d %q %q", c.method, c.path, c.body, r.StatusCode, got, err, c.status, c.code, c.field)
			}
		}
	})
}
