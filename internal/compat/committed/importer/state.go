package importer

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

// The files of the work directory. The name of a spool is the ID of its webhook.
const (
	stateFile = "import.json"
	lockFile  = "import.lock"
)

// Stage is how far a migration has come.
type Stage string

// The stages, in order.
const (
	// StageCopying means that Committed may have further proposals.
	StageCopying Stage = "copying"
	// StageVerified means that Gesta has all proposals.
	StageVerified Stage = "verified"
	// StageDetached means that the webhooks have been removed, so Committed is no longer needed.
	StageDetached Stage = "detached"
	// StageComplete means that Gesta also has all documents.
	StageComplete Stage = "complete"
)

// state is the content of stateFile.
type state struct {
	Report Report
	// Webhooks holds the temporary webhooks by the IDs of their types.
	Webhooks map[string]webhook
	// Catalog holds the documents from the verification until they are copied. They can contain credentials.
	Catalog catalog
	// WithCaptured is set unless the import follows the rule of release 0.5.
	WithCaptured bool
	// Captures holds the ingestables by ID until they are handed over, and To is the server that takes them over.
	Captures map[string]*capture `json:",omitempty"`
	To       string
}

type webhook struct {
	// ID is also the secret part of the webhook's URL.
	ID string
	// Spooled is a lower bound for the size of the spool.
	Spooled int64
}

func (m *migration) loadState() error {
	m.state = state{Report: Report{Stage: StageCopying}, Webhooks: map[string]webhook{}, Captures: map[string]*capture{}}
	path := filepath.Join(m.WorkDir, stateFile)
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &m.state)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return errs.New(errs.Corrupt, "cannot read %s: %w; delete it to read Committed's log again", path, err)
	}
	return nil
}

func (m *migration) saveState() error {
	for id, s := range m.spools {
		if m.state.Webhooks[s.typeID].ID == id {
			m.state.Webhooks[s.typeID] = webhook{id, s.length()}
		}
	}
	text, _ := json.Marshal(m.state) // cannot fail for strings and numbers
	return vfs.Replace(vfs.OS(), filepath.Join(m.WorkDir, stateFile), text)
}

// openSpools opens a spool for each type.
func (m *migration) openSpools(types catalog) error {
	webhooks := map[string]webhook{}
	for _, typ := range types {
		w := m.state.Webhooks[typ.ID]
		for m.spools[w.ID] == nil {
			_, err := os.Stat(filepath.Join(m.WorkDir, w.ID))
			if err != nil || !webhookID().MatchString(w.ID) {
				w = webhook{ID: webhookPrefix + strings.ToLower(rand.Text()[:20])}
			}
			s, intact, err := openSpool(filepath.Join(m.WorkDir, w.ID), typ.ID, w.Spooled)
			if err != nil {
				return err
			}
			if intact {
				m.spools[w.ID] = s
			} else {
				_ = s.file.Close() // nothing was written
				w = webhook{}
			}
		}
		webhooks[typ.ID] = w
	}
	m.state.Webhooks = webhooks
	return m.saveState()
}

func (m *migration) closeSpools() {
	for _, s := range m.spools {
		_ = s.file.Close() // all writes are synced
	}
	m.spools = nil
}

// removeUnusedSpools deletes the spools that are not open.
func (m *migration) removeUnusedSpools() error {
	files, err := os.ReadDir(m.WorkDir)
	for _, f := range files {
		if webhookID().MatchString(f.Name()) && m.spools[f.Name()] == nil {
			err = errors.Join(err, os.Remove(filepath.Join(m.WorkDir, f.Name())))
		}
	}
	return err
}
