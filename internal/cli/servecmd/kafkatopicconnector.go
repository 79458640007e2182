package servecmd

import (
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/backed"
	"github.com/gesta-db/gesta/internal/source/backed/writer"
	"github.com/gesta-db/gesta/internal/source/kafka"
)

// backedTopicsOption returns the node option that enables Kafka-backed topics.
func backedTopicsOption(secrets redact.Store, logins *login.Registry) node.Option {
	text := func(t resource.Text) (string, error) { return secretText(secrets, t) }
	write := func(at backed.Target, t *resource.KafkaTopic) (backed.Backend, error) {
		return writer.New(at, t, text, logins)
	}
	read := func(at source.Environment, s *resource.Source) (source.Connector, error) {
		source, err := kafka.New(at, s, text)
		if err != nil {
			return nil, err
		}
		return writer.NewConnector(source, at.Backing, text, logins)
	}
	return node.WithBackedTopics(write, read)
}
