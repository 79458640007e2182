package kafka

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/kafka"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// goOn is the value of OnGap that has a source go on behind what is missing.
const goOn = "continue"

// resumeAccept is the value of a cursor's resume by which a person says that nothing is missing.
const resumeAccept = "accept"

// lookEvery is how often the brokers are asked for new partitions, and how far the source is behind.
const lookEvery = 10 * time.Second

// Origin is a topic of Kafka that a source captures.
type Origin struct {
	cluster *kafka.Cluster
	topic   string // its name in Kafka
	into    string // the topic here
	own     string // where events have been that are left out
	from    resource.KafkaFrom
	onGap   string
	truth   bool // the topic in Kafka has the truth of the one here
	events  int  // of a batch
	bytes   int

	lookEvery time.Duration // a constant but for tests

	// found are the holes that only reading finds, by their partitions. One feed at a time uses them.
	found map[int32]hole
}

// New makes the origin of a source, or the one that reads the truth of a topic: then nothing is left out, and a gap always stops.
func New(at source.Place, s *resource.Source, text func(resource.Text) (string, error)) (*Origin, error) {
	of := s.Kafka
	if at.Truth != nil {
		of = &resource.KafkaSource{KafkaCluster: at.Truth.KafkaCluster, Topic: at.Truth.Topic}
	}
	cluster, err := kafka.New(&of.KafkaCluster, text)
	if err != nil {
		return nil, err
	}
	from, err := resource.ParseKafkaFrom(s.From)
	if err != nil {
		return nil, err
	}
	o := &Origin{
		cluster: cluster, topic: of.Topic, into: s.Topic, from: from, onGap: of.OnGap, truth: at.Truth != nil,
		// The cursor is in the same commit.
		events: at.Limits.CommitEvents - 1, bytes: at.Limits.CommitBytes / 4 * 3, lookEvery: lookEvery, found: map[int32]hole{},
	}
	if !o.truth && at.Cluster != "" {
		o.own = at.Cluster + "/" + s.Topic
	}
	return o, nil
}

// Open implements source.Origin.
func (o *Origin) Open(ctx context.Context, at source.Cursor) (source.Feed, error) {
	p, err := readPosition(at)
	if err != nil {
		return nil, err
	}
	client, err := o.cluster.Client()
	if err != nil {
		return nil, err
	}
	f := &feed{origin: o, at: p, brokers: o.brokers(client), ended: make(chan struct{})}
	if err = f.open(ctx); err != nil {
		client.Close()
		return nil, failure(err)
	}
	return f, nil
}

func (o *Origin) brokers(client *kgo.Client) brokers { return brokers{kadm.NewClient(client), o.topic} }

// Remove implements source.Origin. Nothing was made in Kafka.
func (o *Origin) Remove(context.Context, source.Cursor) error { return nil }
