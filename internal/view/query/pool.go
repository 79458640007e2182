package query

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/internal/view/tables"
)

const (
	// maxPreparedBytes limits the compiled statements that a connection keeps.
	maxPreparedBytes = limits.MiB
	// sweepInterval is how often idle connections to an outdated catalog are closed. They may keep a deleted file open.
	sweepInterval = time.Second
)

// noViews is the catalog of statements that read no view. SQLite would start a read transaction on the file for them too,
// which an erasure would have to wait for.
var noViews = &tables.Catalog{}

// conn is a connection to the views of one catalog.
type conn struct {
	*sqlite.Conn
	catalog *tables.Catalog
	// owner returns the view to which a table of this database belongs.
	owner func(table string) *tables.Entry
	plain *plainSchema // nil until a statement needs it
	// begin holds a read transaction open from its first row until it is reset.
	begin         *sqlite.Stmt
	prepared      map[string]*sqlite.Stmt
	preparedBytes int
	// x is the query that uses the connection.
	x *execution
}

// openConn opens the catalog's file or, if it has none, a database in memory.
func (e *Engine) openConn(catalog *tables.Catalog) (*conn, error) {
	db, err := sqlite.OpenSandbox(cmp.Or(catalog.Path, sqlite.Memory), e.sandboxLimits())
	if err != nil {
		return nil, err
	}
	c := &conn{Conn: db, catalog: catalog, owner: catalog.Owner, prepared: map[string]*sqlite.Stmt{}}
	c.begin, err = db.Prepare("pragma schema_version")
	events := eventsTable{c}
	err = errors.Join(err, db.AddTable(eventsName, eventColumns, events), db.AddTable(countsName, countColumns, countsTable{events}))
	if err != nil {
		_ = db.Close()
		return nil, err
	}
	return c, nil
}

// attach makes the connection serve x.
func (c *conn) attach(x *execution) {
	c.x = x
	c.InterruptOn(x.ctx.Done())
	c.OnProgress(x.yield)
	if x.at != nil {
		c.SetPast(x.pastOffset)
	}
}

// detach undoes attach, and lifts the authorizer.
func (c *conn) detach() {
	c.x = nil
	c.InterruptOn(nil)
	c.OnProgress(nil)
	c.SetPast(nil)
	c.OnVersionTime(nil)
	c.Authorize(nil)
}

// keep caches a statement that has been reset, or closes it if it is too large.
func (c *conn) keep(sql string, s *sqlite.Stmt) {
	if c.prepared[sql] == s {
		return
	}
	size := s.Bytes()
	if size > maxPreparedBytes/4 || c.prepared[sql] != nil {
		s.Close()
		return
	}
	if c.preparedBytes += size; c.preparedBytes > maxPreparedBytes {
		for _, old := range c.prepared {
			old.Close()
		}
		clear(c.prepared)
		c.preparedBytes = size
	}
	c.prepared[sql] = s
}

// pool limits and reuses connections.
type pool struct {
	e       *Engine
	slots   chan struct{} // one element for each connection in use
	waiting atomic.Int32
	closed  chan struct{}
	sweeper sync.WaitGroup

	mu   sync.Mutex
	idle []*conn // the last one has the warmest cache
}

func newPool(e *Engine) *pool {
	p := &pool{e: e, slots: make(chan struct{}, e.Limits.Connections), closed: make(chan struct{})}
	p.sweeper.Go(func() {
		tick := time.NewTicker(sweepInterval)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				p.closeIdle(e.Views.Catalog(), noViews)
			case <-p.closed:
				return
			}
		}
	})
	return p
}

// closeIdle closes the idle connections to all catalogs but those to keep.
func (p *pool) closeIdle(keep ...*tables.Catalog) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = slices.DeleteFunc(p.idle, func(c *conn) bool {
		if slices.Contains(keep, c.catalog) {
			return false
		}
		c.closePlain()
		_ = c.Close() // nothing was written
		return true
	})
}

func (p *pool) close() {
	close(p.closed)
	p.sweeper.Wait()
	for range cap(p.slots) {
		p.slots <- struct{}{}
	}
	p.closeIdle()
}

// takeIdle returns nil if no connection to the catalog is idle. The caller must have a slot.
func (p *pool) takeIdle(catalog *tables.Catalog) *conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, c := range slices.Backward(p.idle) {
		if c.catalog == catalog {
			p.idle = slices.Delete(p.idle, i, i+1)
			return c
		}
	}
	return nil
}

// tryGet returns an idle connection without waiting, or nil.
func (p *pool) tryGet(catalog *tables.Catalog) (c *conn) {
	select {
	case p.slots <- struct{}{}:
		if c = p.takeIdle(catalog); c == nil {
			<-p.slots
		}
	default:
	}
	return c
}

// get waits for a connection.
func (p *pool) get(ctx context.Context, catalog *tables.Catalog) (*conn, error) {
	errBusy := func() error {
		return errs.New(errs.Busy, "this node is already running %d queries, a fixed limit; retry later, or use another node", cap(p.slots)).With("limit", "query_concurrency")
	}
	defer p.waiting.Add(-1)
	if p.waiting.Add(1) > maxWaiting {
		return nil, errBusy()
	}
	select {
	case p.slots <- struct{}{}:
	case <-ctx.Done():
		return nil, errBusy()
	case <-p.closed:
		return nil, gateway.ErrDraining()
	}
	if c := p.takeIdle(catalog); c != nil {
		return c, nil
	}
	p.closeIdle(p.e.Views.Catalog(), noViews)
	c, err := p.e.openConn(catalog)
	if err != nil {
		<-p.slots
	}
	return c, err
}

// put ends the connection's transaction and makes it available.
func (p *pool) put(c *conn) {
	c.begin.Reset()
	c.detach()
	p.mu.Lock()
	p.idle = append(p.idle, c)
	p.mu.Unlock()
	<-p.slots
}
