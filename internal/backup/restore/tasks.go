package restore

import (
	"cmp"
	"context"
	"runtime"
	"sync"
	"sync/atomic"
)

// maxWorkers limits the default number of concurrent tasks, each of which holds a part of an object and an index table
// in memory.
const maxWorkers = 16

// task is a unit of work that can run concurrently with others.
type task func(context.Context) error

// runTasks starts tasks in order on a number of goroutines, and returns the first error, which cancels the others. By
// default there are twice as many goroutines as CPUs, because a task also waits for the store and the disk.
func runTasks(ctx context.Context, workers int, tasks []task) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var next atomic.Int64
	var running sync.WaitGroup
	for range min(cmp.Or(workers, min(2*runtime.GOMAXPROCS(0), maxWorkers)), len(tasks)) {
		running.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(tasks)) && ctx.Err() == nil; i = next.Add(1) - 1 {
				if err := tasks[i](ctx); err != nil {
					cancel(err)
				}
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}
