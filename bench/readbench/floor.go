package main

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/bench/floor"
)

// addFloor adds the gRPC floor to the systems, and limits the measurements to one caller.
func (b *bench) addFloor(ctx context.Context, addr string) error {
	stream, err := floor.Dial(ctx, addr, floor.Read)
	if err != nil {
		return err
	}
	read := func(_ context.Context, _ int, key string, got func(revision uint64)) error {
		data, err := stream.Call([]byte(key))
		if err != nil {
			return err
		}
		if len(data) != floor.ReadBytes {
			return fmt.Errorf("got %d bytes, want %d", len(data), floor.ReadBytes)
		}
		for i := range uint64(streamEvents) { // the floor has no events to decode
			got(i + 1)
		}
		return nil
	}
	b.systems = append(b.systems, system{" floor", read})
	b.callers = []int{1}
	return nil
}
