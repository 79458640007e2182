package decide

import (
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/entity"
)

// maxIdleWorkers limits the number of goroutines waiting for a task.
const mostWaiting = 1024

// workerPool runs tasks concurrently and reuses its goroutines. Handler calls need deep stacks, and growing a new stack
// for every task takes a tenth of the total time.
type crew struct {
	do      func(*entity.Task)
	waiting chan *entity.Task
	left    <-chan struct{} // closed when the attachment ends

	idle    atomic.Int32
	mu      sync.Mutex
	over    bool // no new workers may start
	running sync.WaitGroup
}

func (c *crew) begin(t *entity.Task) {
	select {
	case c.waiting <- t:
		return
	default:
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.over {
		c.running.Go(func() { c.work(t) })
	}
}

func (c *crew) work(t *entity.Task) {
	for {
		c.do(t)
		if c.idle.Add(1) > mostWaiting {
			c.idle.Add(-1)
			return
		}
		select {
		case t = <-c.waiting:
			c.idle.Add(-1)
		case <-c.left:
			return
		}
	}
}

// close prevents new workers from starting and waits for the running ones to exit.
func (c *crew) leave() {
	c.mu.Lock()
	c.over = true
	c.mu.Unlock()
	c.running.Wait()
}
