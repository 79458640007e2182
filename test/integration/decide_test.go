package integration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const courseSeats, coursesPerStudent = 3, 2

var errLimitReached = errors.New("the course or the student is at the limit")

// enrollment is a request for a seat, and its result.
type enrollment struct {
	id, course, student string
	err                 error
}

// atLimit reports whether the events leave no room for the enrollment.
func (e *enrollment) atLimit(events []client.Recorded) bool {
	return countTagged(events, e.course) >= courseSeats || countTagged(events, e.student) >= coursesPerStudent
}

func countTagged(events []client.Recorded, tag string) (n int) {
	for _, e := range events {
		if slices.Contains(e.Tags, tag) {
			n++
		}
	}
	return n
}

// run requests the seat until the result is no longer transient. It calls afterRead before each decision.
func (e *enrollment) run(ctx context.Context, db *client.Client, afterRead func()) {
	query := client.EventQuery{Items: []client.QueryItem{{Tags: []string{e.course}}, {Tags: []string{e.student}}}}
	for {
		_, e.err = db.Decide(ctx, "school", query, func(past []client.Recorded) ([]client.Append, error) {
			if afterRead(); e.atLimit(past) {
				return nil, errLimitReached
			}
			return []client.Append{{Topic: "school", Events: []client.Event{{Type: "Enrolled", Tags: []string{e.course, e.student, e.id}}}}}, nil
		})
		transient := []client.Code{client.CodeUnavailable, client.CodeNoLeader, client.CodeBusy}
		if !slices.Contains(transient, client.CodeOf(e.err)) || ctx.Err() != nil {
			return
		}
	}
}

// In each round, 64 writers read before any of them writes, and the leader is killed while they compete for seats.
func TestDecideThroughFailovers(t *testing.T) {
	const rounds, writers = 4, 64
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := newTestCluster(t, "n1", "n2", "n3")
		c.Start()
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		var all []*enrollment
		for round := range rounds {
			db, leader := c.Client(), c.Leader(1)
			var read sync.WaitGroup
			read.Add(writers)
			done := make(chan struct{}, writers)
			for w := range writers {
				// In even rounds, the students run out of courses first. In odd rounds, the courses run out of seats.
				e := &enrollment{id: fmt.Sprint("request:", round, "-", w), course: fmt.Sprint("course:", round, "-", w%8), student: fmt.Sprint("student:", round, "-", w/8+w%(1+round%2)*8)}
				all = append(all, e)
				go func() {
					arrive := sync.OnceFunc(read.Done)
					e.run(ctx, db, func() { arrive(); read.Wait() })
					arrive()
					done <- struct{}{}
				}()
			}
			read.Wait()
			finishFirst := round * 4 // the first kill coincides with the first appends
			for range finishFirst {
				<-done
			}
			c.Crash(leader)
			for range writers - finishFirst {
				<-done
			}
			_ = db.Close()
			c.Launch(leader)
		}
		c.Leader(1)
		var log []client.Recorded
		_, err := c.Client().Decide(ctx, "school", client.EventQuery{}, func(past []client.Recorded) ([]client.Append, error) {
			log = past
			return nil, nil
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range all {
			e.check(t, log)
		}
	})
}

// check compares the limits and the enrollment's result with the final log.
func (e *enrollment) check(t *testing.T, log []client.Recorded) {
	if seats, courses := countTagged(log, e.course), countTagged(log, e.student); seats > courseSeats || courses > coursesPerStudent {
		t.Errorf("%s has %d students, and %s has %d courses", e.course, seats, e.student, courses)
	}
	switch written := countTagged(log, e.id); {
	case e.err == nil && written == 1:
	case errors.Is(e.err, errLimitReached) && written == 0 && e.atLimit(log):
	case client.CodeOf(e.err) == client.CodeUnknownOutcome && written <= 1:
	default:
		t.Errorf("%s returned %v, and was written %d times", e.id, e.err, written)
	}
}
