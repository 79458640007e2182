package repository

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"slices"

	"filippo.io/age"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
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
)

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
	if r.identity, err = age.GenerateX25519Identity(); err != nil {
		return err
	}
	r.descriptor.KeyID = fingerprint(r.identity)
	return r.putWrappedKey(ctx, userKey)
}

// putWrappedKey stores the repository key wrapped by userKey, and reads it back.
func (r *Repository) putWrappedKey(ctx context.Context, userKey string) error {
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
	if err := r.store.Put(ctx, key, wrapped); err != nil {
		return err
	}
	stored, err := r.store.Get(ctx, key)
	if err == nil && !bytes.Equal(stored, wrapped) {
		err = errDamaged(key, "differs from what was written")
	}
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

// findKey returns the repository key from an object in which userKey wraps it.
func (r *Repository) findKey(ctx context.Context, userKey string) (*age.X25519Identity, error) {
	scrypt, err := age.NewScryptIdentity(userKey)
	if err != nil {
		return nil, errKey("invalid encryption key: %w", err)
	}
	scrypt.SetMaxWorkFactor(maxScryptWorkFactor)
	listed, err := r.store.List(ctx, keyPrefix, "")
	if err != nil {
		return nil, err
	}
	if len(listed) == 0 {
		return nil, errDamaged(keyPrefix, "is missing; the repository cannot be decrypted without it")
	}
	for i := 0; i < len(listed); i++ {
		wrapped, err := r.store.Get(ctx, listed[i].Key)
		if errs.CodeOf(err) == errs.NotFound { // RemoveOtherKeys may have replaced it since the listing
			current, err := r.store.List(ctx, keyPrefix, "")
			if err != nil {
				return nil, err
			}
			for _, o := range current {
				if !slices.ContainsFunc(listed, func(seen objects.Info) bool { return seen.Key == o.Key }) {
					listed = append(listed, o)
				}
			}
			continue
		} else if err != nil {
			return nil, err
		}
		plain, err := decrypt(scrypt, wrapped)
		if err != nil {
			continue
		}
		// An Init that lost a race or crashed leaves another key behind.
		if identity, err := age.ParseX25519Identity(string(bytes.TrimSpace(plain))); err == nil && fingerprint(identity) == r.descriptor.KeyID {
			return identity, nil
		}
	}
	return nil, errKey("the encryption key does not match the backup repository, or the object in %s is corrupt", keyPrefix)
}

// AddKey makes newKey open the repository, in addition to the keys that already do. No other object changes, so the
// repository key stays the same.
func (r *Repository) AddKey(ctx context.Context, newKey string) error {
	if !r.Encrypted() {
		return errKey("the backup repository is not encrypted; to start encrypting, use a new location")
	}
	if err := r.checkPresent(ctx); err != nil {
		return err
	}
	if _, err := r.findKey(ctx, newKey); err == nil {
		return nil
	}
	return r.putWrappedKey(ctx, newKey)
}

// RemoveOtherKeys makes key the only one that opens the repository. It does nothing if key does not open it. After a
// failure, key still works, and the call can be repeated.
func (r *Repository) RemoveOtherKeys(ctx context.Context, key string) error {
	previous, err := r.store.List(ctx, keyPrefix, "")
	if err != nil || len(previous) <= 1 {
		return err
	}
	if _, err := r.findKey(ctx, key); errs.CodeOf(err) == errs.Invalid {
		return nil
	} else if err != nil {
		return err
	}
	// A concurrent call with another key may delete every listed object, but not a copy that is written after its
	// listing.
	if err := r.putWrappedKey(ctx, key); err != nil {
		return err
	}
	for _, o := range previous {
		if err := r.store.Delete(ctx, o.Key); err != nil {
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
