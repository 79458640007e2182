package cli

import (
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/redact"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/backed"
	"github.com/gesta-db/gesta/internal/source/backed/writer"
	"github.com/gesta-db/gesta/internal/source/kafka"
)

// backedTopicsOption returns the node option that enables Kafka-backed topics.
func backedTopicsOption(secrets redact.Store) node.Option {
	text := func(t resource.Text) (string, error) { return secretText(secrets, t) }
	write := func(at backed.Place, t *resource.KafkaTopic) (backed.Truth, error) { return writer.New(at, t, text) }
	read := func(at source.Place, s *resource.Source) (source.Origin, error) {
		source, err := kafka.New(at, s, text)
		if err != nil {
			return nil, err
		}
		return writer.Read(source, at.Truth, text)
	}
	return node.WithTruths(write, read)
}
