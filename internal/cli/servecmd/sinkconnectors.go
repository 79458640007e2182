package servecmd

import (
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/readside"
	kafkaconnector "github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/connector/login"
	mysqlmirror "github.com/gesta-db/gesta/internal/mirror/mysql"
	postgresmirror "github.com/gesta-db/gesta/internal/mirror/postgres"
	sqlitemirror "github.com/gesta-db/gesta/internal/mirror/sqlite"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/http"
	"github.com/gesta-db/gesta/internal/subscription/sink/kafka"
	"github.com/gesta-db/gesta/internal/subscription/sink/mysql"
	"github.com/gesta-db/gesta/internal/subscription/sink/postgres"
	"github.com/gesta-db/gesta/internal/subscription/sink/redis"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
)

// sinkOptions returns the node options that add the sink connectors and views. The sinks' SQLite files are stored in dir.
func sinkOptions(secrets redact.Store, logins *login.Registry, dir string) []node.Option {
	text := func(t resource.Text) (string, error) { return secretText(secrets, t) }
	postgresPools := postgres.Pools{Logins: logins}
	mysqlPools := mysql.Pools{Logins: logins}
	files := sqlite.Files{Dir: dir}
	factories := map[string]subscription.Factory{
		"postgres": func(s *resource.Subscription) (subscription.OpenedSink, error) {
			url, err := text(s.To.Postgres.URL)
			if err != nil {
				return subscription.OpenedSink{}, err
			}
			open := (*postgres.Pools).Open
			if s.To.Postgres.Mirror {
				open = postgresmirror.Open
			}
			l, err := open(&postgresPools, s, url)
			if err != nil {
				return subscription.OpenedSink{}, err
			}
			return subscription.OpenedSink{TxSink: l}, nil
		},
		"mysql": func(s *resource.Subscription) (subscription.OpenedSink, error) {
			url, err := text(s.To.MySQL.URL)
			if err != nil {
				return subscription.OpenedSink{}, err
			}
			open := (*mysql.Pools).Open
			if s.To.MySQL.Mirror {
				open = mysqlmirror.Open
			}
			l, err := open(&mysqlPools, s, url)
			if err != nil {
				return subscription.OpenedSink{}, err
			}
			return subscription.OpenedSink{TxSink: l}, nil
		},
		"sqlite": func(s *resource.Subscription) (subscription.OpenedSink, error) {
			open := (*sqlite.Files).Open
			if s.To.SQLite.Mirror {
				open = sqlitemirror.Open
			}
			l, err := open(&files, s)
			if err != nil {
				return subscription.OpenedSink{}, err
			}
			return subscription.OpenedSink{TxSink: l}, nil
		},
		"redis": func(s *resource.Subscription) (subscription.OpenedSink, error) {
			url, err := text(s.To.Redis.URL)
			if err != nil {
				return subscription.OpenedSink{}, err
			}
			tls, err := kafkaconnector.LoadTLS(s.To.Redis.TLS)
			if err != nil {
				return subscription.OpenedSink{}, errs.New(errs.Invalid, "to.redis.%w", err)
			}
			l, err := redis.Open(s, url, tls, logins)
			if err != nil {
				return subscription.OpenedSink{}, err
			}
			return subscription.OpenedSink{TxSink: l}, nil
		},
		"kafka": func(s *resource.Subscription) (subscription.OpenedSink, error) { return kafka.Open(s, text, logins) },
		"http": func(s *resource.Subscription) (subscription.OpenedSink, error) {
			o, err := http.Open(s, text)
			if err != nil {
				return subscription.OpenedSink{}, err
			}
			return subscription.OpenedSink{Sink: o}, nil
		},
	}
	factories["chief_of_state"] = readside.Open(chiefofstate.Keepalive{})
	taken := func() node.SinkUsage {
		return node.SinkUsage{Connections: postgresPools.Connections(), MySQLConnections: mysqlPools.Connections(), FileBytes: files.Size()}
	}
	return []node.Option{node.WithSinks(factories), node.WithSinkUsage(taken), node.WithSinkResidue(files.Residue), node.WithViews(viewnode.Start)}
}
