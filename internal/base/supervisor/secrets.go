package supervisor

import (
	"crypto/sha256"
	"sync"
	"time"
)

// Secrets detects rotated secrets. A worker reads its secrets when it starts, so a Loop includes their Version in each
// definition, and replaces the task when it changes. Secrets is safe for concurrent use, and nil has no changes.
type Secrets struct {
	read func(name string) (string, error)

	mu    sync.Mutex
	known map[string]secretState
}

type secretState struct {
	sum     [sha256.Size]byte
	changes uint64
	readAt  time.Time
}

// NewSecrets returns a Secrets that calls read for the current value of a secret.
func NewSecrets(read func(name string) (string, error)) *Secrets {
	return &Secrets{read: read, known: map[string]secretState{}}
}

// Version returns a number that increases when one of the named secrets gets a new value. A secret that cannot be read,
// for example because its file is being replaced, counts as unchanged. Each is read at most twice per poll interval.
func (s *Secrets) Version(names []string) (version uint64) {
	if s == nil || len(names) == 0 {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range names {
		state := s.known[name]
		if time.Since(state.readAt) >= pollInterval/2 {
			value, err := s.read(name)
			if sum := sha256.Sum256([]byte(value)); err == nil && sum != state.sum {
				state.sum, state.changes = sum, state.changes+1
			}
			state.readAt = time.Now()
			s.known[name] = state
		}
		version += state.changes
	}
	return version
}
