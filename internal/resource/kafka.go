package resource

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
)

// KafkaCluster is how a cluster of Kafka is reached.
type KafkaCluster struct {
	// Brokers are addresses to begin with: host:port. The cluster names the others itself.
	Brokers []string `json:"brokers"`
	// TLS encrypts the connections; {} holds the brokers' certificates against the system's roots.
	TLS *KafkaTLS `json:"tls,omitempty"`
	// SASL says who connects.
	SASL *KafkaSASL `json:"sasl,omitempty"`
}

// KafkaTLS is how connections are encrypted.
type KafkaTLS struct {
	// CA is a file on the nodes with the authorities that sign the brokers' certificates. Without it, the system's.
	CA string `json:"ca,omitempty"`
	// Cert is a file on the nodes with a certificate that says who connects.
	Cert string `json:"cert,omitempty"`
	// Key is the file with the certificate's key.
	Key string `json:"key,omitempty"`
}

// KafkaSASL is who connects.
type KafkaSASL struct {
	// Mechanism is how that is proved.
	Mechanism string `json:"mechanism" enum:"PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER"`
	// User is the name; OAUTHBEARER has none.
	User string `json:"user,omitempty"`
	// Password belongs in a secret. It is read at every login.
	Password Text `json:"password,omitzero"`
	// Token is that of OAUTHBEARER. It is read at every login, so that a file may have a new one.
	Token Text `json:"token,omitzero"`
}

// Kafka writes events to a topic of Kafka.
type Kafka struct {
	KafkaCluster
	// Topic is the topic's name in Kafka; an expression may stand in it in braces. It is made when it is missing.
	Topic string `json:"topic" template:"true"`
	// Key gives the record's key. Without it, that of the event's stream.
	Key Expression `json:"key,omitempty"`
	// Data gives the record's value; null deletes the key in a compacted topic. Without it, the event's payload as it is.
	Data Expression `json:"data,omitempty"`
	// Timestamp gives the record's time, by which Kafka counts its age. Without it, when it is sent.
	Timestamp Expression `json:"timestamp,omitempty"`
	// Partitioner is how other producers to the topic choose the partition of a key.
	Partitioner string `json:"partitioner,omitempty" enum:"java,librdkafka,sarama" default:"java"`
	// Compression is that of batches.
	Compression string `json:"compression,omitempty" enum:"none,gzip,snappy,lz4,zstd" default:"lz4"`
	// Partitions is how many a topic gets that is made. Without it, what the brokers are set to.
	Partitions int `json:"partitions,omitempty" min:"1" max:"10000"`
	// ExactlyOnce writes records and place in one transaction: whoever reads only what is committed gets each event once. It is true unless
	// it is declared false, for brokers without transactions.
	ExactlyOnce *bool `json:"exactly_once,omitempty"`
	// Cursors is the compacted topic in Kafka that has the subscription's place. It is made when it is missing, and many can share it.
	Cursors string `json:"cursors,omitempty" default:"gesta-cursors"`
}

// Exact reports whether records are written in transactions.
func (k *Kafka) Exact() bool { return k.ExactlyOnce == nil || *k.ExactlyOnce }

func (k *Kafka) check(s *Subscription, refuse refuseFunc) {
	if k == nil {
		return
	}
	const at = "to.kafka."
	k.KafkaCluster.check(at, refuse)
	name, plain := k.Name()
	if plain {
		checkKafkaTopic(refuse, at+"topic", name)
	}
	checkKafkaTopic(refuse, at+"cursors", k.Cursors)
	if plain && name == k.Cursors {
		refuse(at+"cursors", "must differ from the topic that events are written to")
	}
}

// Name is that of the topic in Kafka, if it has no expression in it.
func (k *Kafka) Name() (name string, plain bool) {
	for text, expression := range Template(k.Topic).All() {
		if expression != "" {
			return "", false
		}
		name += text
	}
	return name, true
}

// KafkaSource is a topic of Kafka whose records are captured.
type KafkaSource struct {
	KafkaCluster
	// Topic is the topic's name in Kafka.
	Topic string `json:"topic"`
	// OnGap is what happens when records are missing: the source stops, or writes an event that names them and goes on.
	OnGap string `json:"on_gap,omitempty" enum:"stop,continue" default:"stop"`
}

// KafkaTopic is a topic of Kafka that has the truth of one here.
type KafkaTopic struct {
	KafkaCluster
	// Topic is the topic's name in Kafka. It is made when it is missing.
	Topic string `json:"topic"`
	// Partitions is how many a topic gets that is made. Without it, what the brokers are set to.
	Partitions int `json:"partitions,omitempty" min:"1" max:"10000"`
	// Partitioner is how other producers to the topic choose the partition of a key. Without it, the records say.
	Partitioner string `json:"partitioner,omitempty" enum:"java,librdkafka,sarama"`
	// TransactionalID is the name by which Kafka knows who may write. Two clusters that give the same one take turns: who is asked to append
	// shuts the other out, and has read everything by then. Without it each cluster has its own.
	TransactionalID string `json:"transactional_id,omitempty"`
}

// topicOfKafka is what Kafka allows.
var topicOfKafka = regexp.MustCompile(`^[a-zA-Z0-9._-]{1,249}$`)

func checkKafkaTopic(refuse refuseFunc, field, name string) {
	if err := CheckKafkaTopic(name); err != nil {
		refuse(field, "%s", err)
	}
}

// CheckKafkaTopic refuses what cannot be the name of a topic in Kafka.
func CheckKafkaTopic(name string) error {
	if topicOfKafka.MatchString(name) && name != "." && name != ".." {
		return nil
	}
	return fmt.Errorf("is %.80q, which is not a valid Kafka topic name; use a-z, A-Z, 0-9, dot, dash and underscore", name)
}

func (c *KafkaCluster) check(at string, refuse refuseFunc) {
	if len(c.Brokers) == 0 {
		refuse(at+"brokers", "is empty; list at least one broker as host:port")
	}
	for _, b := range c.Brokers {
		if host, port, err := net.SplitHostPort(b); err != nil || host == "" || port == "" || strings.Contains(b, "/") {
			refuse(at+"brokers", "contains %.80q; use host:port, for example kafka:9092", b)
		}
	}
	if t := c.TLS; t != nil && (t.Cert == "") != (t.Key == "") {
		refuse(at+"tls", "must have both cert and key, or neither")
	}
	if c.SASL != nil {
		c.SASL.check(at+"sasl.", refuse)
	}
}

func (s *KafkaSASL) check(at string, refuse refuseFunc) {
	token, password := s.Token != Text{}, s.Password != Text{}
	switch byToken := s.Mechanism == "OAUTHBEARER"; {
	case byToken && !token:
		refuse(at+"token", "is missing; OAUTHBEARER requires a token, for example {secret: NAME}")
	case byToken && (password || s.User != ""):
		refuse(at+"mechanism", "is OAUTHBEARER, which uses only a token; remove user and password")
	case !byToken && (s.User == "" || !password):
		refuse(at+"mechanism", "is %s, which needs user and password", s.Mechanism)
	case !byToken && token:
		refuse(at+"token", "is supported only with OAUTHBEARER")
	}
}

// WritesTo reports whether a subscription writes to a topic of Kafka.
func (s *Subscription) WritesTo(c *KafkaCluster, name string) bool {
	if s.To.Kafka == nil {
		return false
	}
	own, plain := s.To.Kafka.Name()
	return plain && own == name && s.To.Kafka.same(c)
}

// same reports whether two declarations may mean one cluster: they share a broker.
func (c *KafkaCluster) same(other *KafkaCluster) bool {
	return slices.ContainsFunc(c.Brokers, func(b string) bool { return slices.Contains(other.Brokers, b) })
}

func (k *KafkaTopic) check(t *Topic, refuse refuseFunc) {
	k.KafkaCluster.check("kafka.", refuse)
	checkKafkaTopic(refuse, "kafka.topic", k.Topic)
	if t.Partitions > 1 || len(t.Shards) > 1 {
		refuse("kafka", "requires a single shard; remove partitions and list at most one shard; use kafka.partitions to set the number of Kafka partitions")
	}
}
