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

// goroutineRand replaces crypto/rand.Reader and gives each run its own random stream, selected by goroutine ID. Raft
// takes its election timeouts from that one process-wide source, and several runs execute in parallel. Other goroutines
// use the original reader.
type goroutineRand struct {
	once    sync.Once
	was     io.Reader
	mu      sync.RWMutex
	sources map[uint64]*mrand.ChaCha8
}

var perGoroutineRand = goroutineRand{sources: map[uint64]*mrand.ChaCha8{}}

// seeded makes crypto/rand deterministic on the calling goroutine until the returned function is called.
func seeded(seed uint64) (end func()) {
	perGoroutineRand.once.Do(func() { perGoroutineRand.was, rand.Reader = rand.Reader, &perGoroutineRand })
	id := goroutine()
	perGoroutineRand.mu.Lock()
	defer perGoroutineRand.mu.Unlock()
	perGoroutineRand.sources[id] = mrand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16)})
	return func() {
		perGoroutineRand.mu.Lock()
		defer perGoroutineRand.mu.Unlock()
		delete(perGoroutineRand.sources, id)
	}
}

func (s *goroutineRand) Read(p []byte) (int, error) {
	s.mu.RLock()
	src := s.sources[goroutine()]
	s.mu.RUnlock()
	if src == nil {
		return s.was.Read(p)
	}
	return src.Read(p)
}

// goroutine returns the caller's goroutine ID, parsed from the start of its stack trace: "goroutine 17 [running]:".
func goroutine() uint64 {
	var b [32]byte
	fields := bytes.Fields(b[:runtime.Stack(b[:], false)])
	id, err := strconv.ParseUint(string(fields[1]), 10, 64)
	if err != nil {
		panic("sim: stack trace does not start with a goroutine ID: " + err.Error())
	}
	return id
}

// Seeded makes crypto/rand, and therefore Raft's election timeouts, deterministic for the whole process until the
// returned function is called. It is for simulations with many goroutines, of which only one can run at a time.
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

// skew returns a random clock offset for a node.
func skew(rng *mrand.Rand) time.Duration { return time.Duration(rng.IntN(400)-200) * time.Millisecond }
