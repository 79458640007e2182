// Package objects defines the object store that holds a backup, and implements it on a directory. Package s3 implements
// it on a bucket, package memstore in memory, and package objectstest is their conformance test.
package objects

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/lazy"
)

// MaxBytes is the size of the largest object. Objects are transferred whole, so callers split larger data.
const MaxBytes = 256 << 20

// Store is a flat set of objects. A key consists of elements separated by slashes; see CheckKey. No key may be a
// directory of another key. Writes are atomic, and are durable and visible to all clients once they return. A write
// that returns errs.Unavailable or a context error may or may not have happened. Implementations are safe for
// concurrent use and do not retain the slices that they are passed or return.
type Store interface {
	// Put creates or replaces an object.
	Put(ctx context.Context, key string, data []byte) error
	// Create is a conditional Put. It returns errs.Conflict if the object exists, and errs.Unsupported if the store
	// cannot enforce the condition. A store that retries internally may report a conflict with its own write.
	Create(ctx context.Context, key string, data []byte) error
	// Get returns an object's content, or errs.NotFound.
	Get(ctx context.Context, key string) ([]byte, error)
	// List returns the objects whose keys start with prefix and are greater than after, sorted by key. The prefix is
	// empty or ends with a slash.
	List(ctx context.Context, prefix, after string) ([]Info, error)
	// Delete removes an object. It succeeds if the object does not exist.
	Delete(ctx context.Context, key string) error
}

// Walker is a Store that can contain files whose names are not valid keys.
type Walker interface {
	// Walk calls visit with the name of everything in the store, in no particular order, until visit returns false.
	Walk(ctx context.Context, visit func(name string) bool) error
}

// Walk calls Walker.Walk or, if the store is not a Walker, visits the result of a listing.
func Walk(ctx context.Context, s Store, visit func(name string) bool) error {
	if w, ok := s.(Walker); ok {
		return w.Walk(ctx, visit)
	}
	listed, err := s.List(ctx, "", "")
	for _, o := range listed {
		if !visit(o.Key) {
			break
		}
	}
	return err
}

// Info describes a listed object.
type Info struct {
	Key  string
	Size int64
	// Modified is the time of the write by the store's clock.
	Modified time.Time
}

// Sort sorts a listing by key.
func Sort(listed []Info) {
	slices.SortFunc(listed, func(a, b Info) int { return strings.Compare(a.Key, b.Key) })
}

// TempPrefix holds probes and unfinished writes. Other programs may use it too; see IsTemporary.
const TempPrefix = "tmp/"

// unfinishedPrefix starts the names of the files that a Directory has not published yet.
const unfinishedPrefix = TempPrefix + "gesta-"

var temporaryKey = lazy.Regexp(`^(` + unfinishedPrefix + `[a-z2-7]{26}|` + TempPrefix + `probe-[a-z2-7]{26}\.(marker|node-[0-9a-f]+))$`)

// IsTemporary reports whether a key is that of a probe or an unfinished write. A crash can leave those behind, and they
// may be deleted once they are old.
func IsTemporary(key string) bool { return temporaryKey().MatchString(key) }

// CheckKey returns errs.Invalid unless each element of key consists of lowercase letters, digits, dots, dashes and
// underscores, and does not start with a dot. Such keys are valid on all file systems and in URLs.
func CheckKey(key string) error {
	for element := range strings.SplitSeq(key, "/") {
		if element == "" || element[0] == '.' || strings.Trim(element, "abcdefghijklmnopqrstuvwxyz0123456789.-_") != "" {
			return errs.New(errs.Invalid, "invalid object key %q", key)
		}
	}
	return nil
}

// CheckPut validates the arguments of Put and Create.
func CheckPut(key string, data []byte) error {
	if len(data) > MaxBytes {
		return errs.New(errs.TooLarge, "object %s has %d bytes; the limit is %d", key, len(data), MaxBytes)
	}
	return CheckKey(key)
}

// CheckPrefix validates the prefix of a listing.
func CheckPrefix(prefix string) error {
	if dir, ok := strings.CutSuffix(prefix, "/"); prefix != "" && (!ok || CheckKey(dir) != nil) {
		return errs.New(errs.Invalid, "invalid object prefix %q", prefix)
	}
	return nil
}
