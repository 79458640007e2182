package repository

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"slices"
	"strconv"

	"filippo.io/age"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/lazy"
)

const (
	// MinKeyBytes is the minimum length of a user's key.
	MinKeyBytes = 16
	keyPrefix   = "keys/"
	// scryptWorkFactor makes the key derivation use 16 MiB. The default of age, 256 MiB, suits memorized passphrases
	// but not a running node.
	scryptWorkFactor = 14
	// maxScryptWorkFactor is that default, so that an operator can wrap the key with the age command.
	maxScryptWorkFactor = 18
	// wrappedKeyBytes is the size of the wrapped keys that this package writes. Larger files than maxWrappedKeyBytes
	// are not read.
	wrappedKeyBytes    = 257
	maxWrappedKeyBytes = 4096
)

var wrappedKeyHeader = lazy.Regexp(`^age-encryption.org/v1\n-> scrypt \S{22} ` + strconv.Itoa(scryptWorkFactor) + `\n`)

func errKey(format string, args ...any) error {
	return errs.New(errs.Invalid, format, args...).With("field", "key")
}

// fingerprint identifies a repository key. It hides the public key, which would allow forging objects.
func fingerprint(identity *age.X25519Identity) string {
	sum := sha256.Sum256([]byte(identity.Recipient().String()))
	return hex.EncodeToString(sum[:16])
}

// generateKey creates the repository key and stores it wrapped by userKey.
func (r *Repository) generateKey(ctx context.Context, userKey string) (err error) {
	//lint:ignore SA1019 Backup keys stay X25519 keys, which every release and the age command can use.
	if r.identity, err = age.GenerateX25519Identity(); err != nil {
		return err
	}
	r.descriptor.KeyID = fingerprint(r.identity)
	return r.putWrappedKey(ctx, "", userKey)
}

// putWrappedKey stores the repository key wrapped by userKey, and reads it back. timeline is its owner, or empty.
func (r *Repository) putWrappedKey(ctx context.Context, timeline, userKey string) error {
	if len(userKey) < MinKeyBytes {
		return errKey("the encryption key must have at least %d bytes; generate one with: openssl rand -hex 32", MinKeyBytes)
	}
	recipient, err := age.NewScryptRecipient(userKey)
	if err != nil {
		return err
	}
	recipient.SetWorkFactor(scryptWorkFactor)
	wrapped, err := encrypt(recipient, []byte(r.identity.String()+"\n"))
	if err != nil {
		return err
	}
	key := keyPrefix + r.randomName()
	if timeline != "" {
		key = keyPrefix + "timeline-" + timeline + "-" + r.randomName()
	}
	if err := r.store.Put(ctx, key, wrapped); err != nil {
		return err
	}
	stored, err := r.store.Get(ctx, key)
	if err == nil && !bytes.Equal(stored, wrapped) {
		err = errDamaged(key, "differs from what was written")
	}
	r.unwrapped.Store(unwrapArguments(userKey, wrapped), r.identity)
	return err
}

// unwrapKey sets the repository key from the object that userKey opens.
func (r *Repository) unwrapKey(ctx context.Context, userKey string) (err error) {
	switch encrypted := r.descriptor.KeyID != ""; {
	case !encrypted && userKey == "":
		return nil
	case !encrypted:
		return errKey("the backup repository is not encrypted, but a key was given; to start encrypting, use a new location")
	case userKey == "":
		return errKey("the backup repository is encrypted, and no key was given")
	}
	r.identity, err = r.findKey(ctx, userKey)
	return err
}

// wrappedKey is a file in keyPrefix.
type wrappedKey struct {
	key     string
	content []byte
	// own is set unless the file is foreign. timeline is its owner. It is empty for the keys of Init and of older
	// releases, which any timeline may depend on.
	own      bool
	timeline string
}

// readKeys reads the files that may contain the repository key.
func (r *Repository) readKeys(ctx context.Context) (all []wrappedKey, err error) {
	seen := map[string]bool{}
	for complete := false; !complete; {
		listed, err := r.store.List(ctx, keyPrefix, "")
		if err != nil {
			return nil, err
		}
		complete = true
		for _, o := range slices.DeleteFunc(listed, func(o objects.Info) bool { return seen[o.Key] || o.Size > maxWrappedKeyBytes }) {
			seen[o.Key] = true
			k, name := wrappedKey{key: o.Key}, wrappedKeyName().FindStringSubmatch(o.Key)
			switch k.content, err = r.store.Get(ctx, o.Key); {
			case errs.CodeOf(err) == errs.NotFound: // RemoveOtherKeys may have replaced it since the listing
				complete = false
				continue
			case err != nil && name != nil:
				return nil, err
			case name != nil:
				k.timeline = name[1]
				k.own = k.timeline != "" || len(k.content) == wrappedKeyBytes && wrappedKeyHeader().Match(k.content)
			}
			all = append(all, k)
		}
	}
	return all, nil
}

func unwrapArguments(userKey string, wrapped []byte) [2]Hash {
	return [2]Hash{sha256.Sum256([]byte(userKey)), sha256.Sum256(wrapped)}
}

// unwrap returns the repository key if userKey wraps it in k, and otherwise nil.
func (r *Repository) unwrap(k wrappedKey, userKey string) (identity *age.X25519Identity) {
	arguments := unwrapArguments(userKey, k.content)
	if cached, found := r.unwrapped.Load(arguments); found {
		return cached.(*age.X25519Identity)
	}
	defer func() { r.unwrapped.Store(arguments, identity) }()
	scrypt, err := age.NewScryptIdentity(userKey)
	if err != nil {
		return nil
	}
	scrypt.SetMaxWorkFactor(maxScryptWorkFactor)
	plain, err := decrypt(scrypt, k.content)
	if err != nil {
		return nil
	}
	// An Init that lost a race or crashed leaves another key behind.
	if identity, err := age.ParseX25519Identity(string(bytes.TrimSpace(plain))); err == nil && fingerprint(identity) == r.descriptor.KeyID {
		return identity
	}
	return nil
}

// findKey returns the repository key from an object in which userKey wraps it.
func (r *Repository) findKey(ctx context.Context, userKey string) (*age.X25519Identity, error) {
	all, err := r.readKeys(ctx)
	if err != nil {
		return nil, err
	}
	for _, own := range []bool{true, false} { // an operator may have wrapped the key with the age command
		for _, k := range all {
			if k.own == own && r.unwrap(k, userKey) != nil {
				return r.unwrap(k, userKey), nil
			}
		}
	}
	if !slices.ContainsFunc(all, func(k wrappedKey) bool { return wrappedKeyName().MatchString(k.key) }) {
		return nil, errDamaged(keyPrefix, "is missing; the repository cannot be decrypted without it")
	}
	return nil, errKey("the encryption key does not match the backup repository, or the objects in %s are corrupt", keyPrefix)
}

// AddKey stores a timeline's own wrapped key for userKey, unless it has one. The repository key stays the same.
func (r *Repository) AddKey(ctx context.Context, timeline, userKey string) error {
	if !r.Encrypted() {
		return errKey("the backup repository is not encrypted; to start encrypting, use a new location")
	}
	if err := r.CheckPresent(ctx); err != nil {
		return err
	}
	all, err := r.readKeys(ctx)
	if err != nil || slices.ContainsFunc(all, func(k wrappedKey) bool { return k.timeline == timeline && r.unwrap(k, userKey) != nil }) {
		return err
	}
	return r.putWrappedKey(ctx, timeline, userKey)
}

// RemoveOtherKeys deletes the wrapped keys that userKey does not open, except those that a cluster other than that of
// the timeline may need. It returns the timelines of those clusters. It does nothing if userKey does not open the
// repository. After a failure, userKey still works, and the call can be repeated.
func (r *Repository) RemoveOtherKeys(ctx context.Context, timeline, userKey string) (keptFor []string, err error) {
	all, err := r.readKeys(ctx)
	opens := func(k wrappedKey) bool { return k.own && r.unwrap(k, userKey) != nil }
	if err != nil || !slices.ContainsFunc(all, opens) {
		return nil, err
	}
	r.userKey.Store(&userKey)
	others := slices.DeleteFunc(slices.Clone(all), func(k wrappedKey) bool { return !k.own || opens(k) })
	if len(others) == 0 {
		return nil, nil
	}
	separate, err := r.separateTimelines(ctx, timeline)
	if err != nil {
		return nil, err
	}
	for _, id := range separate {
		needs := func(k wrappedKey) bool { return k.timeline == id }
		if !slices.ContainsFunc(all, needs) { // it may depend on any key of an older release
			needs = func(k wrappedKey) bool { return k.timeline == "" }
		}
		if slices.ContainsFunc(others, needs) {
			others, keptFor = slices.DeleteFunc(others, needs), append(keptFor, id)
		}
	}
	if len(others) == 0 {
		return keptFor, nil
	}
	// A concurrent call with another key may delete every listed object, but not a copy that is written after its
	// listing.
	if err := r.putWrappedKey(ctx, timeline, userKey); err != nil {
		return nil, err
	}
	replaced := slices.DeleteFunc(all, func(k wrappedKey) bool { return k.timeline != timeline || !opens(k) })
	return keptFor, r.deleteKeys(ctx, append(others, replaced...))
}

// separateTimelines returns the existing timelines that are not part of a timeline's past.
func (r *Repository) separateTimelines(ctx context.Context, timeline string) (ids []string, err error) {
	all, err := r.survey(ctx, map[string]bool{})
	if err != nil {
		return nil, err
	}
	for _, s := range all {
		if s.Deleted || s.ID == timeline {
			continue
		}
		if s.Damage != nil && errs.CodeOf(s.Damage) != errs.Corrupt {
			ids = append(ids, s.ID)
			continue
		}
		successors, separate := Successors(all, s), true
		if i := slices.IndexFunc(successors, func(s *Summary) bool { return s.ID == timeline }); i >= 0 {
			if separate, err = r.mayBeRunning(ctx, s, successors[i].Timeline); err != nil {
				return nil, err
			}
		}
		if separate {
			ids = append(ids, s.ID)
		}
	}
	return ids, nil
}

// deleteKeysOf deletes the wrapped keys of a timeline, unless the repository would then no longer open.
func (r *Repository) deleteKeysOf(ctx context.Context, timeline string) error {
	if !r.Encrypted() {
		return nil
	}
	all, err := r.readKeys(ctx)
	remains := func(k wrappedKey) bool {
		return k.own && k.timeline != timeline && r.unwrap(k, *r.userKey.Load()) != nil
	}
	if err != nil || !slices.ContainsFunc(all, remains) {
		return err
	}
	return r.deleteKeys(ctx, slices.DeleteFunc(all, func(k wrappedKey) bool { return k.timeline != timeline }))
}

func (r *Repository) deleteKeys(ctx context.Context, keys []wrappedKey) error {
	for _, k := range keys {
		if err := r.store.Delete(ctx, k.key); err != nil {
			return err
		}
	}
	return nil
}

func encrypt(to age.Recipient, plain []byte) ([]byte, error) {
	const headerBytes, overheadDivisor = 512, 2048
	out := bytes.NewBuffer(make([]byte, 0, headerBytes+len(plain)+len(plain)/overheadDivisor))
	w, err := age.Encrypt(out, to)
	if err != nil {
		return nil, err
	}
	_, err = w.Write(plain)
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}

func decrypt(identity age.Identity, encrypted []byte) ([]byte, error) {
	in, err := age.Decrypt(bytes.NewReader(encrypted), identity)
	if err != nil {
		return nil, err
	}
	out := bytes.NewBuffer(make([]byte, 0, len(encrypted)+bytes.MinRead))
	_, err = io.Copy(out, in)
	return out.Bytes(), err
}
