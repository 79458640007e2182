package servecmd

import (
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/kafka"
	"github.com/gesta-db/gesta/internal/source/mysql"
	"github.com/gesta-db/gesta/internal/source/postgres"
)

// sourceConnectors returns the source connectors, keyed by name.
func sourceConnectors(secrets redact.Store) map[string]source.Factory {
	return map[string]source.Factory{
		"postgres": func(at source.Environment, s *resource.Source) (source.Connector, error) {
			url, err := secretText(secrets, s.Postgres.URL)
			if err != nil {
				return nil, err
			}
			return postgres.New(at, s, url)
		},
		"kafka": func(at source.Environment, s *resource.Source) (source.Connector, error) {
			return kafka.New(at, s, func(t resource.Text) (string, error) { return secretText(secrets, t) })
		},
		"mysql": func(at source.Environment, s *resource.Source) (source.Connector, error) {
			url, err := secretText(secrets, s.MySQL.URL)
			if err != nil {
				return nil, err
			}
			return mysql.New(at, s, url)
		},
	}
}

// secretText returns the literal value of t, or the value of the secret that it references.
func secretText(secrets redact.Store, t resource.Text) (string, error) {
	if t.Secret == "" {
		return t.Value, nil
	}
	return secrets.Get(t.Secret)
}
