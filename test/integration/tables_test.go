package integration

import (
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/mysql"
	"github.com/gesta-db/gesta/internal/subscription/sink/postgres"
)

// databaseSinks returns the option that adds the PostgreSQL and MySQL sinks.
func databaseSinks() node.Option { return node.WithSinks(databaseFactories()) }

func databaseFactories() map[string]subscription.Factory {
	one, other := &postgres.Pools{}, &mysql.Pools{}
	return map[string]subscription.Factory{
		"postgres": func(s *resource.Subscription) (subscription.OpenedSink, error) {
			l, err := one.Open(s, s.To.Postgres.URL.Value)
			return subscription.OpenedSink{TxSink: l}, err
		},
		"mysql": func(s *resource.Subscription) (subscription.OpenedSink, error) {
			l, err := other.Open(s, s.To.MySQL.URL.Value)
			return subscription.OpenedSink{TxSink: l}, err
		},
	}
}
