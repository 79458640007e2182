package writehandler

import (
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/entity"
)

// maxIdleWorkers limits the number of goroutines waiting for a task.
const maxIdleWorkers = 1024

// workerPool runs tasks concurrently and reuses its goroutines. Handler calls need deep stacks, and growing a new stack
// for every task takes a tenth of the total time.
type workerPool struct {
	do    func(*entity.Task)
	tasks chan *entity.Task
	done  <-chan struct{} // closed when the attachment ends

	idle    atomic.Int32
	mu      sync.Mutex
	closed  bool // no new workers may start
	running sync.WaitGroup
}

func (c *workerPool) submit(t *entity.Task) {
	select {
	case c.tasks <- t:
		return
	default:
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.running.Go(func() { c.work(t) })
	}
}

func (c *workerPool) work(t *entity.Task) {
	for {
		c.do(t)
		if c.idle.Add(1) > maxIdleWorkers {
			c.idle.Add(-1)
			return
		}
		select {
		case t = <-c.tasks:
			c.idle.Add(-1)
		case <-c.done:
			return
		}
	}
}

// close prevents new workers from starting and waits for the running ones to exit.
func (c *workerPool) close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.running.Wait()
}
