package remote

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/entity"
)

// sentFrames is a Stream that queues the frames sent to it.
type sentFrames struct {
	Stream
	frames chan []byte
}

func (sentFrames) Context() context.Context  { return context.Background() }
func (sentFrames) Draining() <-chan struct{} { return nil }
func (sentFrames) NewBuffer(int) *[]byte     { return new([]byte) }

func (s sentFrames) Send(frame *[]byte) error {
	s.frames <- *frame
	return nil
}

func TestTasksAreMergedWhileTheHandlerHasABacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stream := sentFrames{frames: make(chan []byte, 8)}
		p := &process{stream: stream, wake: make(chan struct{}, 1)}
		go func() { _ = p.sendLoop(nil, nil) }() // returns after End
		defer p.End(nil)
		send := func(ids ...uint64) {
			for _, id := range ids {
				p.Send(entity.Frame{Tasks: []*entity.Task{{ID: id}}})
				synctest.Wait()
			}
		}
		expect := func(delay time.Duration, want ...uint64) {
			t.Helper()
			began := time.Now()
			var frame gestav1.ServerFrame
			if err := proto.Unmarshal(<-stream.frames, &frame); err != nil {
				t.Fatal(err)
			}
			var got []uint64
			for _, task := range frame.GetTasks() {
				got = append(got, task.GetId())
			}
			if !slices.Equal(got, want) || time.Since(began) != delay {
				t.Fatalf("got the tasks %v after %v, want %v after %v", got, time.Since(began), want, delay)
			}
		}
		send(1, 2, 3, 4)
		expect(0, 1)
		expect(0, 2)
		p.markAnswered([]*entity.Result{{TaskID: 1}})
		expect(0, 3, 4)

		send(5, 6)
		expect(maxBacklogDelay, 5, 6)

		p.markAnswered([]*entity.Result{{TaskID: 6}}) // the earlier tasks are slow
		send(7)
		expect(0, 7)
	})
}
