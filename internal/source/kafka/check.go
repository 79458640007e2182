package kafka

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/source"
)

// Check implements source.Checker. It verifies that the source would work, without modifying anything.
func (o *Connector) Check(ctx context.Context) (notes []string, err error) {
	if err = o.cluster.Reach(ctx); err == nil {
		notes, err = o.checkTopic(ctx)
	}
	if err == nil && o.registry != nil {
		var more []string
		more, err = o.registry.Check(ctx)
		notes = append(notes, more...)
	}
	var held *source.StopError
	if err = classify(err); errors.As(err, &held) {
		return nil, errs.New(errs.Invalid, "%s", held.Message)
	}
	return notes, err
}

// checkTopic verifies the topic, the permissions on it and the source's starting point.
func (o *Connector) checkTopic(ctx context.Context) ([]string, error) {
	found, err := o.cluster.Topic(ctx, o.topic)
	if err != nil {
		return nil, err
	}
	if found == nil {
		return nil, errNoTopic(o.topic)
	}
	if missing := found.MissingOperations("READ", "DESCRIBE"); len(missing) > 0 {
		return nil, stop("the Kafka principal lacks permissions on topic %s; grant %s", o.topic, strings.Join(missing, " and "))
	}
	client, err := o.cluster.Client()
	if err != nil {
		return nil, err
	}
	defer client.Close()
	b := o.brokers(client)
	x, err := b.fetchExtent(ctx)
	if err == nil {
		_, err = b.startPositions(ctx, o.from, &x)
	}
	return retentionNotes(o.topic, found), err
}

// shortRetention is the retention below which Check warns. A source may plausibly be paused or down for this long.
const shortRetention = 3 * 24 * time.Hour

// retentionNotes returns warnings about records that Kafka may delete before they are read.
func retentionNotes(topic string, found *kafka.Topic) (notes []string) {
	policy := found.Settings["cleanup.policy"]
	if strings.Contains(policy, "compact") {
		notes = append(notes, fmt.Sprintf("topic %s is compacted: while the source is stopped, Kafka may remove all but the newest record of each key", topic))
	}
	ms, err := strconv.ParseInt(found.Settings["retention.ms"], 10, 64)
	if keep := time.Duration(ms) * time.Millisecond; err == nil && strings.Contains(policy, "delete") && ms >= 0 && keep < shortRetention {
		notes = append(notes, fmt.Sprintf("topic %s has a retention of %s: the source will miss records if it is stopped for longer", topic, keep))
	}
	return notes
}
