package kafka

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/connector/kafka/confluent"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// baseSink holds the state that Sink and TxSink share.
type baseSink struct {
	config  *resource.Kafka
	builder *recordBuilder
	topics  *topics
	encoder *confluent.Encoder // nil if there is no schema registry
	secrets redact.Redactor
	brokers *kafka.Cluster // nil if the cluster is simulated
}

// Open returns the subscription's sink: a TxSink, or a Sink if exactly-once delivery is disabled. text resolves a
// literal value or a secret reference. The sink connects on first use. An error means that the definition is invalid.
// logins may be nil.
func Open(
	s *resource.Subscription, text func(resource.Text) (string, error), logins *login.Registry,
) (subscription.OpenedSink, error) {
	to := s.To.Kafka
	secrets, err := saslSecrets(to.SASL, text)
	if err != nil {
		return subscription.OpenedSink{}, err
	}
	cluster, err := kafka.New(&to.KafkaCluster, text, logins)
	if err != nil { // a TLS file on this node is unreadable
		return subscription.OpenedSink{}, errs.New(errs.Unavailable, "to.kafka.%w", err).With("field", "to.kafka.tls")
	}
	c, err := newBaseSink(s, cluster)
	if err != nil {
		return subscription.OpenedSink{}, err
	}
	if c.encoder, err = newEncoder(to, text); err != nil {
		return subscription.OpenedSink{}, err
	}
	c.secrets, c.brokers = secrets, cluster
	if to.IsExactlyOnce() {
		return subscription.OpenedSink{TxSink: newTxSink(c, cluster)}, nil
	}
	return subscription.OpenedSink{Sink: &Sink{baseSink: c, turn: make(chan struct{}, 1)}}, nil
}

func newBaseSink(s *resource.Subscription, at Cluster) (c baseSink, err error) {
	c.config = s.To.Kafka
	_, plain := c.config.Name()
	c.topics = &topics{admin: at, partitions: c.config.Partitions, computed: !plain}
	c.builder, err = newRecordBuilder(c.config, s.WithState)
	return c, err
}

// Check verifies that events could be written, without writing any. The notes are warnings for the operator.
func (c *baseSink) Check(ctx context.Context) (notes []string, err error) {
	if notes, err = c.check(ctx, c.brokers); err == nil && c.encoder != nil {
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
