package kafka

import (
	"os"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/servers"
)

// broker is shared by all tests. Each test uses its own topics and IDs.
var (
	broker  = sync.OnceValues(func() (*servers.Kafka, error) { return servers.StartKafka() })
	started bool
)

func TestMain(m *testing.M) {
	code := m.Run()
	if started {
		if k, err := broker(); err == nil {
			k.Stop()
		}
	}
	os.Exit(code)
}

// cluster returns a Cluster for the shared broker.
func cluster(t testing.TB) *Cluster {
	t.Helper()
	started = true
	k, err := broker()
	servers.Require(t, err)
	c, err := New(&resource.KafkaCluster{Brokers: []string{k.Addr}}, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
