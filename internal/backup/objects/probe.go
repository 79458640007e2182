package objects

import (
	"context"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// A cluster tests a store in three steps. One node calls PutMarker, then every node calls Probe, and then the first
// node calls DeleteMarker. The token identifies the test. Tokens and node names must be valid key elements.

func probePrefix(token string) string { return TempPrefix + "probe-" + token + "." }

// PutMarker writes the object that Probe expects to find.
func PutMarker(ctx context.Context, s Store, token string) error {
	return s.Put(ctx, probePrefix(token)+"marker", []byte(token))
}

// DeleteMarker deletes the object that PutMarker wrote.
func DeleteMarker(ctx context.Context, s Store, token string) error {
	return s.Delete(ctx, probePrefix(token)+"marker")
}

// Probe checks that this node sees the marker and can perform all operations. It returns errs.Invalid if the store is
// not shared or returns wrong results, and errs.Unsupported if it does not enforce the condition of Create, unless
// noFencing is set.
func Probe(ctx context.Context, s Store, token, node string, noFencing bool) error {
	if _, err := s.Get(ctx, probePrefix(token)+"marker"); errs.CodeOf(err) == errs.NotFound {
		return errs.New(errs.Invalid, "an object that another node wrote is not visible; all nodes must share the backup's location: %w", err)
	} else if err != nil {
		return fmt.Errorf("cannot read objects: %w", err)
	}
	key := probePrefix(token) + "node-" + node
	if err := s.Put(ctx, key, []byte(token)); err != nil {
		return fmt.Errorf("cannot write objects: %w", err)
	}
	err := probeObject(ctx, s, key, token)
	if err == nil && !noFencing {
		err = probeCreate(ctx, s, key)
	}
	if deleteErr := probeDelete(ctx, s, key); err == nil {
		err = deleteErr
	}
	return err
}

// probeObject checks that Get and List return the object at key.
func probeObject(ctx context.Context, s Store, key, content string) error {
	data, err := s.Get(ctx, key)
	if err != nil {
		return fmt.Errorf("cannot read objects: %w", err)
	}
	if string(data) != content {
		return errs.New(errs.Invalid, "the store returned wrong content for %s", key)
	}
	listed, err := s.List(ctx, TempPrefix, "")
	if err != nil {
		return fmt.Errorf("cannot list objects: %w", err)
	}
	if !slices.ContainsFunc(listed, func(o Info) bool { return o.Key == key }) {
		return errs.New(errs.Invalid, "the store does not list the new object %s; backups require consistent listings", key)
	}
	return nil
}

// probeCreate checks that Create fails while the object at key exists, and succeeds once it is deleted.
func probeCreate(ctx context.Context, s Store, key string) error {
	const advice = "so two writers could corrupt the backup; use another store, or set unsafe_no_fencing"
	switch err := s.Create(ctx, key, []byte("second")); errs.CodeOf(err) {
	case errs.Conflict:
	case "":
		return errs.New(errs.Unsupported, "the store ignores the condition of a conditional put, "+advice)
	case errs.Unsupported:
		return errs.New(errs.Unsupported, "the store does not support conditional puts (%w), "+advice, err)
	default:
		return fmt.Errorf("cannot write objects conditionally: %w", err)
	}
	if err := probeDelete(ctx, s, key); err != nil {
		return err
	}
	if err := s.Create(ctx, key, []byte("third")); errs.CodeOf(err) == errs.Unsupported {
		return errs.New(errs.Unsupported, "the store does not support conditional puts (%w), "+advice, err)
	} else if err != nil {
		return fmt.Errorf("cannot write objects conditionally: %w", err)
	}
	return nil
}

func probeDelete(ctx context.Context, s Store, key string) error {
	if err := s.Delete(ctx, key); err != nil {
		return fmt.Errorf("cannot delete objects, so the backup would never expire: %w", err)
	}
	switch _, err := s.Get(ctx, key); errs.CodeOf(err) {
	case errs.NotFound:
		return nil
	case "":
		return errs.New(errs.Invalid, "the store still returns the deleted object %s", key)
	default:
		return fmt.Errorf("cannot read objects: %w", err)
	}
}
