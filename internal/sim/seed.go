package sim

import (
	"bytes"
	"crypto/rand"
	"io"
	mrand "math/rand/v2"
	"runtime"
	"strconv"
	"sync"
	"time"
)

// streams gives each run its own randomness, found by the goroutine that plays it: Raft draws its election timeouts from one source for the
// whole process, and several runs go on at once. Every other goroutine gets what it would have got.
type streams struct {
	once  sync.Once
	was   io.Reader
	mu    sync.RWMutex
	plays map[uint64]*mrand.ChaCha8
}

var drawn = streams{plays: map[uint64]*mrand.ChaCha8{}}

// seeded lets Raft draw from the seed in this goroutine, until the function that it gives is called.
func seeded(seed uint64) (end func()) {
	drawn.once.Do(func() { drawn.was, rand.Reader = rand.Reader, &drawn })
	id := goroutine()
	drawn.mu.Lock()
	defer drawn.mu.Unlock()
	drawn.plays[id] = mrand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16)})
	return func() {
		drawn.mu.Lock()
		defer drawn.mu.Unlock()
		delete(drawn.plays, id)
	}
}

func (s *streams) Read(p []byte) (int, error) {
	s.mu.RLock()
	play := s.plays[goroutine()]
	s.mu.RUnlock()
	if play == nil {
		return s.was.Read(p)
	}
	return play.Read(p)
}

// goroutine is the number of the goroutine that asks, which a stack begins with: "goroutine 17 [running]:".
func goroutine() uint64 {
	var b [32]byte
	words := bytes.Fields(b[:runtime.Stack(b[:], false)])
	id, err := strconv.ParseUint(string(words[1]), 10, 64)
	if err != nil {
		panic("sim: stack trace does not start with a goroutine ID: " + err.Error())
	}
	return id
}

// Seeded lets Raft draw its election timeouts from the seed, and with them all else that is random by crypto/rand, until the function that
// it gives is called: for one world of many goroutines at a time.
func Seeded(seed uint64) (end func()) {
	was := rand.Reader
	rand.Reader = &seededReader{src: mrand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16)})}
	return func() { rand.Reader = was }
}

type seededReader struct {
	mu  sync.Mutex
	src *mrand.ChaCha8
}

func (r *seededReader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.src.Read(p)
}

// skew is how far a node's clock is off.
func skew(rng *mrand.Rand) time.Duration { return time.Duration(rng.IntN(400)-200) * time.Millisecond }
