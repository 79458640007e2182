package gatewaytest

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// Commit returns a commit with one event, without data, for each stream. A stream is a topic and a key.
func Commit(expect event.Expect, streams ...[2]string) *event.Commit {
	spec := event.CommitSpec{}
	for _, s := range streams {
		events := []event.Event{{ID: nextID(), Type: "Happened"}}
		spec.Streams = append(spec.Streams, event.AppendSpec{Topic: s[0], Key: s[1], Expect: expect, Events: events})
	}
	lim := limits.Default()
	c, err := event.New(&spec, &lim, nextID)
	if err != nil {
		panic(fmt.Sprintf("invalid test commit: %v", err))
	}
	return c
}
