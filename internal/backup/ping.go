package backup

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/resource"
)

// Pinger returns a function that checks that this node can open a backup's repository. It writes nothing. Deriving a key
// is expensive, so it tries the keys again only when they change. It is not safe for concurrent use.
func (s *Server) Pinger(spec *resource.Backup) func(context.Context) error {
	var accepted []string
	return func(ctx context.Context) error {
		store, err := s.o.OpenStore(spec.To)
		if err != nil {
			return err
		}
		defer closeStore(store)
		options, err := s.repositoryOptions(store, spec)
		if err != nil {
			return err
		}
		var keys []string
		for _, o := range options {
			keys = append(keys, o.Key)
		}
		if slices.Equal(keys, accepted) {
			return repository.Ping(ctx, options[0])
		}
		if _, _, err := s.open(ctx, store, spec); err != nil {
			return err
		}
		accepted = keys
		return nil
	}
}
