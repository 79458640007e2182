package node

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/auth/oidc"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/resource"
)

// issuersName is the subdirectory of the data directory that caches the signing keys of OIDC issuers.
const issuersName = "issuers"

// newIssuers creates the verifiers for OIDC tokens. Their keys are cached across restarts if the data directory is
// writable.
func (n *Node) newIssuers(o *options) *oidc.Issuers {
	fsys, dir, log := o.fs, filepath.Join(n.config.Data, issuersName), n.log.With("part", "access")
	return oidc.New(oidc.Options{
		Now: o.clock.Now, Logger: log,
		Load: func(name string) []byte {
			text, err := readFileFS(fsys, filepath.Join(dir, name+".json"))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				log.Warn("failed to read the cached keys of an OIDC issuer; fetching them again", "issuer", name, "error", err)
			}
			return text
		},
		Keep: func(name string, text []byte) {
			if err := storeKeys(fsys, dir, name+".json", text); err != nil {
				log.Warn("failed to cache the keys of an OIDC issuer; after a restart they are unavailable until the issuer responds", "issuer", name, "error", err)
			}
		},
	})
}

// storeKeys replaces a key cache file by renaming a temporary file, or removes it if text is nil.
func storeKeys(fsys vfs.FS, dir, name string, text []byte) error {
	at := filepath.Join(dir, name)
	if text == nil {
		if err := fsys.Remove(at); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	}
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	if err := writePrivate(fsys, at+".new", text); err != nil {
		return err
	}
	return fsys.Rename(at+".new", at)
}

func readFileFS(fsys vfs.FS, name string) ([]byte, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.NewSectionReader(f, 0, size))
}

// checkIssuer checks that this node can fetch an OIDC issuer's keys.
func checkIssuer(ctx context.Context, r *resource.Resource) ([]string, error) {
	body, err := resource.Parse(r.Kind, r.Version().Spec)
	if err != nil {
		return nil, err
	}
	return oidc.Try(ctx, body.(*resource.Issuer))
}
