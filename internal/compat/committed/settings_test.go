package committed

import (
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/node"
)

func TestSettings(t *testing.T) {
	for _, size := range []string{"1", "", "67108864"} {
		s, err := ParseSettings([]string{
			"COMMITTED_NODE_ID=2", "COMMITTED_PEERS=1=http://n1:9022, 2=https://n2:9022", "COMMITTED_PEER_URL=http://0.0.0.0:9023", "COMMITTED_LOG_LEVEL=WARN",
			"COMMITTED_MAX_PROPOSAL_BYTES=" + size, "COMMITTED_OTHER=1", "COMMITTED_PORT=tcp://10.0.0.1:8080", "PATH=/bin",
		})
		if err != nil || !slices.Equal(s.Ignored, []string{"COMMITTED_OTHER"}) {
			t.Fatalf("got %+v, %v", s, err)
		}
		c, err := node.LoadConfig(node.Sources{Defaults: s.Node})
		if err == nil {
			err = c.Validate()
		}
		k := c.Cluster
		if got := strings.Join([]string{k.NodeID, k.Initial, k.PeerListen, k.PeerAdvertise, c.LogLevel}, " "); err != nil || got != "2 1=n1:9022,2=n2:9022 0.0.0.0:9023 n2:9022 warn" {
			t.Errorf("size %s: got %s, %v", size, got, err)
		}
		if int64(c.Limits.CommitBytes) < s.ProposalBytes {
			t.Errorf("size %s: commit_bytes is %d", size, c.Limits.CommitBytes)
		}
	}
	for _, variable := range []string{"PEERS=2=http://n2:9022", "PEERS=1=n1", "MAX_PROPOSAL_BYTES=1GB", "SHUTDOWN_TIMEOUT=30", "HTTP_TLS_CERT_FILE=a.pem", "SAFE_MODE=yes", "JOIN=true"} {
		name, _, _ := strings.Cut(variablePrefix+variable, "=")
		if _, err := ParseSettings([]string{variablePrefix + variable}); errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: got %v", variable, err)
		}
	}
}
