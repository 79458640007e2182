package node

import (
	"context"
	"io"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/authn/oidc"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/vfs"
)

// issuersName is the folder in the data folder with the keys of issuers, as they were fetched last.
const issuersName = "issuers"

// newIssuers makes those who know callers by the tokens of other issuers. Their keys outlive a restart, as far as the folder can be written to.
func (n *Node) newIssuers(o *options) *oidc.Issuers {
	fsys, dir, log := n.folder.fs, filepath.Join(n.folder.dir, issuersName), n.log.With("part", "access")
	return oidc.New(oidc.Options{
		Now: o.clock.Now, Logger: log,
		Load: func(name string) []byte {
			text, err := readWhole(fsys, filepath.Join(dir, name+".json"))
			if err != nil && !isNotExist(err) {
				log.Warn("failed to read the cached keys of an OIDC issuer; fetching them again", "issuer", name, "error", err)
			}
			return text
		},
		Keep: func(name string, text []byte) {
			if err := keepKeys(fsys, dir, name+".json", text); err != nil {
				log.Warn("failed to cache the keys of an OIDC issuer; after a restart they are unavailable until the issuer responds", "issuer", name, "error", err)
			}
		},
	})
}

// keepKeys replaces a file whole, or removes it when there is no text.
func keepKeys(fsys vfs.FS, dir, name string, text []byte) error {
	at := filepath.Join(dir, name)
	if text == nil {
		if err := fsys.Remove(at); !isNotExist(err) {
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

func readWhole(fsys vfs.FS, name string) ([]byte, error) {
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

// tryIssuer looks whether the keys of an issuer can be fetched from here.
func tryIssuer(ctx context.Context, r *resource.Resource) ([]string, error) {
	body, err := resource.Parse(r.Kind, r.Version().Spec)
	if err != nil {
		return nil, err
	}
	return oidc.Try(ctx, body.(*resource.Issuer))
}
