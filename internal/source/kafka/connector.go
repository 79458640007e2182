package kafka

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// onGapContinue is the OnGap value that makes a source continue after missing records.
const onGapContinue = "continue"

// resumeAccept is the checkpoint's resume value after an operator has accepted a gap.
const resumeAccept = "accept"

// refreshInterval is how often the brokers are polled for new partitions and end offsets.
const refreshInterval = 10 * time.Second

// Connector ingests one Kafka topic.
type Connector struct {
	cluster    *kafka.Cluster
	registry   *registryDecoder // nil if there is no schema registry
	topic      string           // the topic in Kafka
	target     string           // the target topic in Gesta
	loopOrigin string           // records that passed through this topic are skipped
	from       resource.KafkaFrom
	onGap      string
	backed     bool // the target topic is Kafka-backed
	maxEvents  int  // maximum number of events in a batch
	maxBytes   int

	structured string      // the setting structured_cloudevents
	unwrapped  atomic.Bool // a structured CloudEvent has been unwrapped
	resources  func(kind string) ([]resource.Resource, uint64, <-chan struct{})

	refreshInterval time.Duration // overridden only in tests

	// detectedGaps holds, by partition, the gaps that can only be detected while reading. Only one feed uses it at a
	// time.
	detectedGaps map[int32]missingRange
}

// New returns the connector for a Kafka source or a Kafka-backed topic. For a Kafka-backed topic, no record is skipped
// and a gap always stops the source.
func New(at source.Environment, s *resource.Source, text func(resource.Text) (string, error)) (*Connector, error) {
	of := s.Kafka
	if at.Backing != nil {
		of = &resource.KafkaSource{KafkaCluster: at.Backing.KafkaCluster, Topic: at.Backing.Topic, StructuredCloudEvents: at.Backing.StructuredCloudEvents}
	}
	cluster, err := kafka.New(&of.KafkaCluster, text, at.Logins)
	if err != nil {
		return nil, err
	}
	from, err := resource.ParseKafkaFrom(s.From)
	if err != nil {
		return nil, err
	}
	registry, err := newRegistryDecoder(of, text, at.Limits.EventBytes)
	if err != nil {
		return nil, err
	}
	o := &Connector{
		cluster: cluster, registry: registry, topic: of.Topic, target: s.Topic, from: from, onGap: of.OnGap, backed: at.Backing != nil,
		structured: of.StructuredCloudEvents, resources: at.Resources,
		// Leave room for the checkpoint, which is in the same commit.
		maxEvents: at.Limits.CommitEvents - 1, maxBytes: at.Limits.CommitBytes / 4 * 3, refreshInterval: refreshInterval, detectedGaps: map[int32]missingRange{},
	}
	if !o.backed && at.Cluster != "" {
		o.loopOrigin = at.Cluster + "/" + s.Topic
	}
	return o, nil
}

// Open implements source.Connector.
func (o *Connector) Open(ctx context.Context, at source.Checkpoint) (source.Feed, error) {
	p, err := parseCheckpoint(at)
	if err != nil {
		return nil, err
	}
	if err := o.registry.ready(ctx); err != nil {
		return nil, err
	}
	client, err := o.cluster.Client()
	if err != nil {
		return nil, err
	}
	f := &feed{connector: o, at: p, brokers: o.brokers(client), ended: make(chan struct{})}
	if err = f.open(ctx); err != nil {
		client.Close()
		return nil, classify(err)
	}
	return f, nil
}

func (o *Connector) brokers(client *kgo.Client) brokers {
	return brokers{kadm.NewClient(client), o.topic}
}

// Remove implements source.Connector. The source creates nothing in Kafka.
func (o *Connector) Remove(context.Context, source.Checkpoint) error { return nil }

// unwrapWarnings names the subscriptions that select KafkaRecord and so miss the CloudEvents that the source unwraps by
// default. Early releases did not unwrap them, and a stored source does not record which release created it.
func (o *Connector) unwrapWarnings() (warnings []string) {
	if o.structured != "" || !o.unwrapped.Load() || o.resources == nil {
		return nil
	}
	all, _, _ := o.resources(resource.KindSubscription)
	for i := range all {
		s, err := all[i].Subscription()
		if err == nil && s.Reads(o.target) && (slices.Contains(s.Types, typeRecord) || strings.Contains(string(s.Where), typeRecord)) {
			warnings = append(warnings, fmt.Sprintf("subscription %s selects the type %s, but structured CloudEvents are stored with their own type; "+
				"set kafka.structured_cloudevents to keep, or to unwrap if that is intended", all[i].Name, typeRecord))
		}
	}
	return warnings
}
