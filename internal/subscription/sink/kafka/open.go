package kafka

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/connector/kafka/confluent"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// common holds the state that Sink and TxSink share.
type common struct {
	to      *resource.Kafka
	builder *recordBuilder
	topics  *topics
	encoder *confluent.Encoder // nil if there is no schema registry
	secrets redact.Redactor
	at      *configuredCluster // nil if the cluster is simulated
}

// Open returns the subscription's sink: a TxSink, or a Sink if exactly-once delivery is disabled. text resolves a
// literal value or a secret reference. The sink connects on first use. An error means that the definition is invalid.
func Open(s *resource.Subscription, text func(resource.Text) (string, error)) (subscription.Receiver, error) {
	to := s.To.Kafka
	words, err := saslSecrets(to.SASL, text)
	if err != nil {
		return subscription.Receiver{}, err
	}
	cluster, err := kafka.New(&to.KafkaCluster, text)
	if err != nil { // a TLS file on this node is unreadable
		return subscription.Receiver{}, errs.New(errs.Unavailable, "to.kafka.%w", err).With("field", "to.kafka.tls")
	}
	d := configuredCluster{cluster, optionsOf(to)}
	c, err := newCommon(s, d)
	if err != nil {
		return subscription.Receiver{}, err
	}
	if c.encoder, err = newEncoder(to, text); err != nil {
		return subscription.Receiver{}, err
	}
	c.secrets, c.at = words, &d
	if to.Exact() {
		return subscription.Receiver{TxSink: newTxSink(c, d)}, nil
	}
	return subscription.Receiver{Sink: &Sink{common: c, turn: make(chan struct{}, 1)}}, nil
}

// New returns a TxSink that writes to the given cluster.
func New(s *resource.Subscription, at Cluster) (*TxSink, error) {
	c, err := newCommon(s, at)
	if err != nil {
		return nil, err
	}
	return newTxSink(c, at), nil
}

func newCommon(s *resource.Subscription, at Cluster) (c common, err error) {
	c.to = s.To.Kafka
	_, plain := c.to.Name()
	c.topics = &topics{at: at, partitions: c.to.Partitions, computed: !plain}
	c.builder, err = newRecordBuilder(c.to, s.WithState)
	return c, err
}

// Check verifies that events could be written, without writing any. The notes are warnings for the operator.
func (c *common) Check(ctx context.Context) (notes []string, err error) {
	if c.at == nil {
		return nil, nil
	}
	if notes, err = c.check(ctx, *c.at); err == nil && c.encoder != nil {
		var more []string
		more, err = c.encoder.CheckTopic(ctx, c.builder.topic)
		notes = append(notes, more...)
	}
	return notes, c.failure(err)
}

// saslSecrets returns the credentials that must be redacted from errors.
func saslSecrets(s *resource.KafkaSASL, text func(resource.Text) (string, error)) (redact.Redactor, error) {
	var all []string
	if s != nil {
		for _, t := range s.Credentials() {
			value, err := text(t)
			if err != nil {
				return redact.Redactor{}, err
			}
			all = append(all, value)
		}
	}
	return redact.Of(all...), nil
}
