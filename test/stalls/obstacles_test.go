package stalls

import (
	"context"
	"io"
	"io/fs"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/retention/ownership"
	"github.com/gesta-db/gesta/test/testkit"
)

// gate makes the calls that pass through it fail or hang. The zero value lets them pass.
type gate struct {
	mu       sync.Mutex
	err      error
	released chan struct{} // nil unless calls hang
}

// pass blocks while the gate hangs, regardless of any deadline, and returns the error with which it refuses calls.
func (g *gate) pass() error {
	g.mu.Lock()
	err, released := g.err, g.released
	g.mu.Unlock()
	if released != nil {
		<-released
	}
	return err
}

// refuse makes calls fail with err until the result is called.
func (g *gate) refuse(err error) (open func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.err = err
	return g.open
}

// hang makes calls block until the result is called.
func (g *gate) hang() (open func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.released = make(chan struct{})
	return g.open
}

func (g *gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.released != nil {
		close(g.released)
	}
	g.err, g.released = nil, nil
}

// proxy forwards TCP connections to a server of the test.
type proxy struct {
	addr, target string
	t            *testing.T
	traffic      gate

	mu       sync.Mutex
	listener net.Listener
	conns    []net.Conn
}

// newProxy listens at addr until the test ends.
func newProxy(t *testing.T, addr, target string) *proxy {
	p := &proxy{addr: addr, target: target, t: t}
	p.listen()
	t.Cleanup(func() {
		p.traffic.open()
		p.refuse()
	})
	return p
}

func (p *proxy) listen() {
	l := testkit.Listen(p.t, p.addr)
	p.mu.Lock()
	p.listener = l
	p.mu.Unlock()
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", p.target)
			if err != nil {
				_ = in.Close()
				continue
			}
			p.mu.Lock()
			if p.conns = append(p.conns, in, out); p.listener != l {
				_ = in.Close()
			}
			p.mu.Unlock()
			go p.forward(in, out)
			go p.forward(out, in)
		}
	}()
}

func (p *proxy) forward(from, to net.Conn) {
	_, _ = io.Copy(gatedWriter{&p.traffic, to}, from)
	_, _ = from.Close(), to.Close()
}

// refuse closes all connections, and refuses new ones until the result is called.
func (p *proxy) refuse() (open func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.listener != nil {
		_ = p.listener.Close()
	}
	for _, c := range p.conns {
		_ = c.Close()
	}
	p.listener, p.conns = nil, nil
	return p.listen
}

type gatedWriter struct {
	gate *gate
	to   io.Writer
}

func (w gatedWriter) Write(b []byte) (int, error) {
	if err := w.gate.pass(); err != nil {
		return 0, err
	}
	return w.to.Write(b)
}

// disk is a node's file system.
type disk struct {
	vfs.FS
	full      atomic.Bool // no space is reported as free
	syncs     gate        // syncs of the shards' segments
	creations gate        // creation of any file
	rewrites  gate        // creation of the files to which segments are compacted or compressed
}

func (d *disk) Free(dir string) (uint64, error) {
	if d.full.Load() {
		return 0, nil
	}
	return 1 << 40, nil
}

func (d *disk) Create(name string) (vfs.File, error) {
	if err := d.creations.pass(); err != nil {
		return nil, &fs.PathError{Op: "create", Path: name, Err: err}
	}
	if strings.Contains(name, "/compact/") {
		if err := d.rewrites.pass(); err != nil {
			return nil, &fs.PathError{Op: "create", Path: name, Err: err}
		}
	}
	f, err := d.FS.Create(name)
	return d.wrap(name, f), err
}

func (d *disk) Open(name string) (vfs.File, error) {
	f, err := d.FS.Open(name)
	return d.wrap(name, f), err
}

func (d *disk) wrap(name string, f vfs.File) vfs.File {
	if f == nil || !strings.Contains(name, "/shards/") {
		return f
	}
	return gatedFile{f, &d.syncs}
}

type gatedFile struct {
	vfs.File
	syncs *gate
}

// SyncData passes the gate first.
func (f gatedFile) SyncData() error {
	if err := f.syncs.pass(); err != nil {
		return err
	}
	return f.File.SyncData()
}

type gatedEraser struct {
	ownership.Eraser
	gate *gate
}

// Erase passes the gate first, unless it is a preview.
func (e gatedEraser) Erase(ctx context.Context, q *gestav1.EraseRequest) (*gestav1.EraseResponse, error) {
	if !q.GetDryRun() {
		if err := e.gate.pass(); err != nil {
			return nil, err
		}
	}
	return e.Eraser.Erase(ctx, q)
}
