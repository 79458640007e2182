package gateway

import (
	"context"
	"time"
)

// topicRefreshTimeout limits how long a topic lookup waits for changes made on other nodes.
const topicRefreshTimeout = 2 * time.Second

// HasTopic reports whether this node knows a topic. A topic just created on another node may appear after a short
// delay.
func (g *Gateway) HasTopic(name []byte) bool {
	_, ok := g.topics.Topic(name)
	return ok
}

// lookupTopic returns an existing topic, waiting at most topicRefreshTimeout.
func (g *Gateway) lookupTopic(ctx context.Context, name []byte) (Topic, error) {
	ctx, cancel := context.WithTimeout(ctx, topicRefreshTimeout)
	defer cancel()
	return g.log.Existing(ctx, name)
}
