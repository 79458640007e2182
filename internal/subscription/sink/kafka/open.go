package kafka

import (
	"context"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/kafka"
	"github.com/gesta-db/gesta/internal/redact"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// common is what both ways to Kafka have.
type common struct {
	to     *resource.Kafka
	maker  *maker
	topics *topics
	words  redact.Words
	at     *declared // nil: there are no brokers
}

// Open makes what a subscription is declared to deliver to: a Ledger, or a Sink where the brokers have no transactions.
// text gives what a declaration wrote down, or the secret that it names. Nothing is connected before it is used; an
// error is one of the declaration.
func Open(s *resource.Subscription, text func(resource.Text) (string, error)) (subscription.Receiver, error) {
	to := s.To.Kafka
	words, err := hidden(to.SASL, text)
	if err != nil {
		return subscription.Receiver{}, err
	}
	cluster, err := kafka.New(&to.KafkaCluster, text)
	if err != nil { // a file of this node
		return subscription.Receiver{}, errs.New(errs.Unavailable, "to.kafka.%w", err).With("field", "to.kafka.tls")
	}
	d := declared{cluster, optionsOf(to)}
	c, err := newCommon(s, d)
	if err != nil {
		return subscription.Receiver{}, err
	}
	c.words, c.at = words, &d
	if to.Exact() {
		return subscription.Receiver{Ledger: newLedger(c, d)}, nil
	}
	return subscription.Receiver{Sink: &Sink{common: c, turn: make(chan struct{}, 1)}}, nil
}

// New makes a subscription's Ledger at a cluster.
func New(s *resource.Subscription, at Cluster) (*Ledger, error) {
	c, err := newCommon(s, at)
	if err != nil {
		return nil, err
	}
	return newLedger(c, at), nil
}

func newCommon(s *resource.Subscription, at Cluster) (c common, err error) {
	c.to = s.To.Kafka
	c.topics = &topics{at: at, partitions: c.to.Partitions}
	c.maker, err = newMaker(c.to, s.WithState)
	return c, err
}

// Check reports whether events could be written, and what a person should know although they can. It writes none.
func (c *common) Check(ctx context.Context) (notes []string, err error) {
	if c.at == nil {
		return nil, nil
	}
	notes, err = c.check(ctx, *c.at)
	return notes, c.failure(err)
}

// hidden are the words that let somebody in.
func hidden(s *resource.KafkaSASL, text func(resource.Text) (string, error)) (redact.Words, error) {
	var all []string
	if s != nil {
		for _, t := range []resource.Text{s.Password, s.Token} {
			value, err := text(t)
			if err != nil {
				return redact.Words{}, err
			}
			all = append(all, value)
		}
	}
	return redact.Of(all...), nil
}
