package kafka

import (
	"os"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/servers"
)

// broker is one for all tests here, who use topics and ids of their own.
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

// cluster is that of the broker.
func cluster(t testing.TB) *Cluster {
	t.Helper()
	started = true
	k, err := broker()
	servers.Need(t, err)
	c, err := New(&resource.KafkaCluster{Brokers: []string{k.Addr}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return c
}
