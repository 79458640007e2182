package kafka

import (
	"context"
	"errors"
)

// Drain implements source.Drainer. It waits until the feed has returned every record that was committed before the
// call.
func (f *feed) Drain(ctx context.Context) (number uint64, err error) {
	ends, err := f.brokers.stableOffsets(ctx)
	if err != nil {
		return 0, err
	}
	_, _, before := f.state.progress(nil)
	for {
		changed := f.state.wait()
		left, newest, idles := f.state.progress(ends)
		if !left || idles > before+1 { // if a whole poll interval was idle, compaction removed the remaining records
			return newest, nil
		}
		select {
		case <-changed:
		case <-f.ended:
			return 0, errors.New("the connection to Kafka was closed before the source was drained")
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}
