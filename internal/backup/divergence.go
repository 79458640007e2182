package backup

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs/wiretext"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

// divergenceOf returns the reason of a diverged backup without the remedy.
func divergenceOf(st *gestav1.BackupStatus) string {
	return wiretext.DivergenceCause(st.GetReason())
}

// maxReasonBytes limits how much of a saved reason is read.
const maxReasonBytes = 4096

// divergenceFile returns the path of the file that marks the session's timeline and location as diverged. A log stops
// showing the divergence once the last shipped entry is compacted, so every node that learns of it writes this file.
func (s *session) divergenceFile() string {
	sum := sha256.Sum256([]byte(s.timeline + "/" + s.spec.To.String()))
	return filepath.Join(s.o.Dir, fmt.Sprintf("backup-diverged-%x", sum[:8]))
}

// loadDivergence returns the saved reason why this cluster cannot continue the timeline, or "".
func (s *session) loadDivergence() (string, error) {
	f, err := s.o.FS.Open(s.divergenceFile())
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	var reason []byte
	if err == nil {
		defer f.Close()
		reason, err = io.ReadAll(io.NewSectionReader(f, 0, maxReasonBytes))
	}
	if err != nil {
		return "", fmt.Errorf("cannot check whether the backup has diverged: %w", err)
	}
	return string(reason), nil
}

// saveDivergence saves a reason, unless one is saved already. After a failure, the next round or status tries again.
func (s *session) saveDivergence(reason string) {
	s.server.divergenceMu.Lock()
	defer s.server.divergenceMu.Unlock()
	saved, err := s.loadDivergence()
	if err == nil && saved == "" {
		err = vfs.Replace(s.o.FS, s.divergenceFile(), []byte(reason))
	}
	if err != nil {
		s.log.Warn("failed to record that the backup has diverged", "error", err)
	}
}

// Warnings reports a backup that has stopped because it diverged. It does not name the backup, because readiness checks
// need no credentials.
func (s *Server) Warnings() []string {
	for _, b := range s.CachedStatuses() {
		if b.GetState() == Diverged {
			return []string{"a backup has stopped because this cluster's log differs from the one in its repository (gesta backup status)"}
		}
	}
	return nil
}
