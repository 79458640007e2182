// Package repository implements the format of a backup in an object store. It uploads log entries, segments and meta
// states, commits them with checkpoints, plans restores, and expires and verifies what is stored. DESIGN.md specifies
// the format and its guarantees.
//
// The package starts no goroutines, and takes its clock and randomness from Options, so a simulator can run it. Only
// the functions that wait for another cluster's heartbeat use timers.
package repository

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// formatVersion is the version of everything in a repository.
	formatVersion = 1
	descriptorKey = "repository.json"
)

// Options configures Init and Open.
type Options struct {
	Store objects.Store
	// Origin is the cluster's event.OriginalCluster. Open accepts any origin if it is empty.
	Origin string
	// Key is the user's encryption key, or empty for a repository without encryption.
	Key string
	// NoFencing replaces conditional puts with a read followed by a put, which does not exclude a concurrent writer.
	NoFencing bool
	// Now defaults to time.Now. Rand provides the random part of object keys, and defaults to crypto/rand.
	Now  func() time.Time
	Rand io.Reader
}

// Repository is an open backup repository. It is safe for concurrent use, and has nothing to close.
type Repository struct {
	store      objects.Store
	noFencing  bool
	clock      func() time.Time
	descriptor descriptor
	// rawDescriptor is the content of repository.json when the repository was opened.
	rawDescriptor []byte
	replaced      atomic.Bool
	// identity is the repository key, or nil without encryption.
	identity *age.X25519Identity
	// userKey is the key with which a restore is expected to open the repository.
	userKey atomic.Pointer[string]
	// unwrapped caches the results of unwrap, by the hash of its arguments.
	unwrapped sync.Map
	encoder   *zstd.Encoder
	decoder   *zstd.Decoder

	randMu sync.Mutex
	rand   io.Reader
}

// descriptor is the content of repository.json, which is neither compressed nor encrypted.
type descriptor struct {
	Format int `json:"format"`
	// ID is random, and distinguishes repositories that were created at the same location.
	ID     string `json:"id"`
	Origin string `json:"origin"`
	// KeyID is the fingerprint of the repository key, or empty without encryption.
	KeyID string `json:"key_id,omitempty"`
}

func newRepository(o Options) *Repository {
	r := &Repository{store: o.Store, noFencing: o.NoFencing, clock: o.Now, rand: o.Rand}
	r.encoder, r.decoder = newCodecs()
	r.userKey.Store(&o.Key)
	if r.clock == nil {
		r.clock = time.Now
	}
	if r.rand == nil {
		r.rand = rand.Reader
	}
	return r
}

// Init creates a repository if the store has none, and opens it. Only an operator's explicit action should call it, so
// that a missing mount remains an error.
func Init(ctx context.Context, o Options) (*Repository, error) {
	if o.Origin == "" {
		return nil, errs.New(errs.Invalid, "a backup repository requires the ID of its cluster")
	}
	if existing, err := Open(ctx, o); errs.CodeOf(err) != errs.NotFound {
		return existing, err
	}
	// A new descriptor, and above all a new key, would hide that the existing backups have become unreadable.
	r := newRepository(o)
	if timelines, err := r.Timelines(ctx); err != nil {
		return nil, err
	} else if len(timelines) > 0 {
		return nil, errs.New(errs.Corrupt, "the location contains backups but no %s; restore that file, or use an empty location", descriptorKey)
	}
	r.descriptor = descriptor{Format: formatVersion, ID: r.randomName(), Origin: o.Origin}
	if o.Key != "" {
		if err := r.generateKey(ctx, o.Key); err != nil {
			return nil, err
		}
	}
	r.rawDescriptor, _ = json.Marshal(r.descriptor) // cannot fail for strings and numbers
	if err := r.create(ctx, descriptorKey, r.rawDescriptor); errs.CodeOf(err) == errs.Conflict {
		return Open(ctx, o)
	} else if err != nil {
		return nil, err
	}
	return r, nil
}

// Open opens a repository. It returns errs.NotFound if there is none, errs.Unsupported for a newer format,
// errs.Conflict if it belongs to another cluster, and errs.Invalid with the field "key" if the key does not match.
func Open(ctx context.Context, o Options) (*Repository, error) {
	r := newRepository(o)
	var err error
	if r.rawDescriptor, err = r.readDescriptor(ctx); err != nil {
		return nil, err
	}
	if r.descriptor, err = parseDescriptor(r.rawDescriptor); err != nil {
		return nil, err
	}
	if o.Origin != "" && o.Origin != r.descriptor.Origin {
		return nil, errs.New(errs.Conflict, "the backup repository belongs to cluster %s, not to %s; use another directory or prefix", r.descriptor.Origin, o.Origin)
	}
	if err := r.unwrapKey(ctx, o.Key); err != nil {
		return nil, err
	}
	return r, nil
}

// Ping checks that the store has a repository. It needs no key.
func Ping(ctx context.Context, o Options) error {
	_, err := newRepository(o).readDescriptor(ctx)
	return err
}

func (r *Repository) readDescriptor(ctx context.Context) ([]byte, error) {
	raw, err := r.store.Get(ctx, descriptorKey)
	if errs.CodeOf(err) == errs.NotFound {
		return nil, errs.New(errs.NotFound, "no backup repository was found; check the location, and that its volume is mounted: %w", err)
	}
	return raw, err
}

func parseDescriptor(raw []byte) (d descriptor, err error) {
	err = json.Unmarshal(raw, &d)
	switch {
	case d.Format > formatVersion:
		return d, errs.New(errs.Unsupported, "the backup repository has format %d, and this version reads up to format %d; use a newer version", d.Format, formatVersion)
	case err != nil || d.Format < 1 || d.ID == "" || d.Origin == "":
		return d, errDamaged(descriptorKey, "is not a valid repository descriptor")
	}
	return d, nil
}

// CheckPresent fails if the repository has disappeared or was replaced. Uploads call it first, because they would
// otherwise fill the disk below a missing mount.
func (r *Repository) CheckPresent(ctx context.Context) error {
	raw, err := r.readDescriptor(ctx)
	if err != nil || bytes.Equal(raw, r.rawDescriptor) {
		return err
	}
	if d, err := parseDescriptor(raw); errs.CodeOf(err) != errs.Corrupt && (err != nil || d.ID != r.descriptor.ID) {
		r.replaced.Store(true)
	}
	return errDamaged(descriptorKey, "has changed since the repository was opened")
}

// Repair writes repository.json and the timeline's wrapped key again if they are missing or corrupt. Neither can be
// derived from other objects, so only a process that has the repository open can do that.
func (r *Repository) Repair(ctx context.Context, c *Catalog) error {
	err := r.CheckPresent(ctx)
	if code := errs.CodeOf(err); (code == errs.NotFound || code == errs.Corrupt) && !r.Replaced() && r.hasCheckpoint(ctx, c) {
		// A file of another size has not decayed; another program has written it.
		if raw, readErr := r.store.Get(ctx, descriptorKey); errs.CodeOf(readErr) == errs.NotFound {
			err = r.create(ctx, descriptorKey, r.rawDescriptor)
		} else if readErr == nil && (len(raw) == len(r.rawDescriptor) || bytes.HasPrefix(r.rawDescriptor, raw)) {
			err = r.store.Put(ctx, descriptorKey, r.rawDescriptor)
		}
	}
	if err != nil || !r.Encrypted() {
		return err
	}
	return r.AddKey(ctx, c.Timeline.ID, *r.userKey.Load())
}

// hasCheckpoint reports whether the store has the newest checkpoint of a catalog, which shows that it is the right one.
func (r *Repository) hasCheckpoint(ctx context.Context, c *Catalog) bool {
	hash, err := r.readDocument(ctx, sequenceKey(checkpointPrefix(c.Timeline.ID), c.Sequence), &struct{}{})
	return err == nil && hash == c.hash
}

// Replaced reports whether an operation has found another repository at the location, which must then be opened again.
func (r *Repository) Replaced() bool { return r.replaced.Load() }

// Origin returns the original ID of the cluster that the repository belongs to.
func (r *Repository) Origin() string { return r.descriptor.Origin }

// Encrypted reports whether the repository is encrypted.
func (r *Repository) Encrypted() bool { return r.identity != nil }

// now returns the time as it reads after a round trip through JSON.
func (r *Repository) now() time.Time { return r.clock().Round(0).UTC() }

func (r *Repository) randomName() string {
	r.randMu.Lock()
	defer r.randMu.Unlock()
	var b [8]byte
	_, _ = io.ReadFull(r.rand, b[:]) // neither crypto/rand nor a seeded generator fails
	return hex.EncodeToString(b[:])
}

// create writes an object unless it exists with other content, in which case it returns errs.Conflict. After a lost
// response it repeats the put and compares the stored object with data. A read alone would not do: it could miss a put
// that is still in flight, or see one that is not durable.
func (r *Repository) create(ctx context.Context, key string, data []byte) error {
	err := r.createOnce(ctx, key, data)
	if errs.CodeOf(err) == errs.Unavailable && ctx.Err() == nil {
		err = r.createOnce(ctx, key, data)
	}
	if errs.CodeOf(err) != errs.Conflict {
		return err
	}
	stored, readErr := r.store.Get(ctx, key)
	if readErr != nil {
		return errs.New(errs.Unavailable, "failed to read back %s: %w", key, readErr)
	}
	if bytes.Equal(stored, data) {
		return nil
	}
	return err
}

func (r *Repository) createOnce(ctx context.Context, key string, data []byte) error {
	if !r.noFencing {
		return r.store.Create(ctx, key, data)
	}
	switch _, err := r.store.Get(ctx, key); errs.CodeOf(err) {
	case "":
		return errs.New(errs.Conflict, "object %s already exists", key)
	case errs.NotFound:
		return r.store.Put(ctx, key, data)
	default:
		return err
	}
}

// errDamaged returns the error for an object that is missing or corrupt.
func errDamaged(key, format string, args ...any) *errs.Error {
	return errs.New(errs.Corrupt, "backup object %s "+format, append([]any{key}, args...)...).With("object", key)
}

// DamagedKey returns the Object.Key of the missing or corrupt object that err reports, or "" for any other error.
func DamagedKey(err error) string {
	if errs.CodeOf(err) != errs.Corrupt {
		return ""
	}
	return errs.As(err).Details["object"]
}
