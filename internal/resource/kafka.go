package resource

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/lazy"
)

// KafkaCluster holds the connection settings for a Kafka cluster.
type KafkaCluster struct {
	// Brokers lists the bootstrap servers, as host:port.
	Brokers []string `json:"brokers"`
	// TLS enables TLS. Use {} to verify the brokers against the system roots. Default: plaintext.
	TLS *KafkaTLS `json:"tls,omitempty"`
	// SASL enables SASL authentication.
	SASL *KafkaSASL `json:"sasl,omitempty"`
	// SchemaRegistry is the registry for Avro, Protobuf and JSON Schema records in Confluent's wire format. Sources and
	// Kafka-backed topics decode such records to JSON, and a sink encodes every value. Default: values are unchanged.
	SchemaRegistry *SchemaRegistry `json:"schema_registry,omitempty"`
}

// KafkaTLS holds the TLS settings for Kafka connections.
type KafkaTLS struct {
	// CA is the path, on each node, of the CA certificates that sign the servers' certificates. Default: the system
	// roots.
	CA string `json:"ca,omitempty"`
	// Cert is the path, on each node, of a client certificate. It requires key.
	Cert string `json:"cert,omitempty"`
	// Key is the path, on each node, of the client certificate's private key.
	Key string `json:"key,omitempty"`
}

// KafkaSASL holds the SASL credentials for Kafka connections.
type KafkaSASL struct {
	// Mechanism is the SASL mechanism.
	Mechanism string `json:"mechanism" enum:"PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER,AWS_MSK_IAM"`
	// User is the user name, required with PLAIN and SCRAM.
	User string `json:"user,omitempty"`
	// Password is the password, required with PLAIN and SCRAM and preferably given as a secret. Gesta reads it again on
	// every login.
	Password Text `json:"password,omitzero"`
	// Token is the token, required with OAUTHBEARER. It is read on every login, so a secret file can be rotated.
	Token Text `json:"token,omitzero"`
	// Extensions holds the SASL extensions that are sent with an OAUTHBEARER token, such as Confluent Cloud's
	// `logicalCluster` and `identityPoolId`.
	Extensions map[string]string `json:"extensions,omitempty"`
	// AWS holds the credentials, required with AWS_MSK_IAM.
	AWS *KafkaAWS `json:"aws,omitempty"`
}

// KafkaAWS holds either an AWS access key or the endpoint that provides one.
type KafkaAWS struct {
	// AccessKeyID is the access key ID. It requires secret_access_key.
	AccessKeyID Text `json:"access_key_id,omitzero"`
	// SecretAccessKey is the secret access key. Like the ID and the session token, it is read on every login.
	SecretAccessKey Text `json:"secret_access_key,omitzero"`
	// SessionToken is the session token of a temporary access key.
	SessionToken Text `json:"session_token,omitzero"`
	// CredentialsURL is an endpoint that returns temporary credentials in the format of Amazon ECS and EKS Pod
	// Identity. It replaces the access key.
	CredentialsURL Text `json:"credentials_url,omitzero"`
	// CredentialsToken is the value of the Authorization header in requests to credentials_url. It must be a secret.
	CredentialsToken Text `json:"credentials_token,omitzero"`
}

// Kafka configures a Kafka sink.
type Kafka struct {
	KafkaCluster
	// Topic is the Kafka topic, which is created if it does not exist. The name can contain expressions in braces.
	Topic string `json:"topic" template:"true"`
	// Key is an expression that computes the record key. Default: the stream's key.
	Key Expression `json:"key,omitempty"`
	// Data is an expression that computes the record value. A null result produces a Kafka tombstone, which deletes the
	// key if the Kafka topic is compacted. Default: the event's payload.
	Data Expression `json:"data,omitempty"`
	// ValueSchema selects the schema of record values. It requires schema_registry. Default: the latest version of the
	// subject TOPIC-value.
	ValueSchema *ValueSchema `json:"value_schema,omitempty"`
	// Timestamp is an expression that computes the record timestamp, which Kafka uses for retention. Default: the time
	// of sending.
	Timestamp Expression `json:"timestamp,omitempty"`
	// CloudEvents is the CloudEvents content mode. `binary` writes the event's attributes as headers. `structured`
	// writes the attributes and the data as one JSON value. Default: `binary`.
	CloudEvents string `json:"cloudevents,omitempty" enum:"binary,structured"`
	// Partitioner is the algorithm that maps keys to partitions. It should match that of the topic's other producers.
	Partitioner string `json:"partitioner,omitempty" enum:"java,librdkafka,sarama" default:"java"`
	// Compression is the compression codec for record batches.
	Compression string `json:"compression,omitempty" enum:"none,gzip,snappy,lz4,zstd" default:"lz4"`
	// Partitions is the number of partitions if Gesta creates the topic. Default: the broker setting.
	Partitions int `json:"partitions,omitempty" min:"1" max:"10000"`
	// ExactlyOnce writes the records and the checkpoint in one Kafka transaction, so that read_committed consumers see
	// each event once. Set it to false for brokers without transactions. Default: true.
	ExactlyOnce *bool `json:"exactly_once,omitempty"`
	// Cursors is the compacted Kafka topic that stores checkpoints. It is created if it does not exist, and
	// subscriptions can share it.
	Cursors string `json:"cursors,omitempty" default:"gesta-cursors"`
}

// IsExactlyOnce reports whether records are written in transactions.
func (k *Kafka) IsExactlyOnce() bool { return k.ExactlyOnce == nil || *k.ExactlyOnce }

func (k *Kafka) check(s *Subscription, report reportFunc) {
	if k == nil {
		return
	}
	const at = "to.kafka."
	k.KafkaCluster.check(at, report)
	k.checkSchema(at, report)
	name, plain := k.Name()
	if plain {
		checkKafkaTopic(report, at+"topic", name)
	}
	checkKafkaTopic(report, at+"cursors", k.Cursors)
	if plain && name == k.Cursors {
		report(at+"cursors", "must differ from the topic that events are written to")
	}
}

// Name returns the Kafka topic name. plain is false if the name contains an expression.
func (k *Kafka) Name() (name string, plain bool) {
	for text, expression := range Template(k.Topic).All() {
		if expression != "" {
			return "", false
		}
		name += text
	}
	return name, true
}

// KafkaSource configures ingestion from a Kafka topic.
type KafkaSource struct {
	KafkaCluster
	// Topic is the Kafka topic to read.
	Topic string `json:"topic"`
	// OnGap is the action to take if Kafka no longer has records that the source has not read. `stop` stops the source.
	// `continue` appends an event that describes the gap and then continues reading.
	OnGap string `json:"on_gap,omitempty" enum:"stop,continue" default:"stop"`
	// DecodeKeys decodes record keys through the schema registry too. A string becomes the stream key itself, and any
	// other value becomes its JSON text.
	DecodeKeys bool `json:"decode_keys,omitempty"`
	// StructuredCloudEvents selects how a CloudEvent in structured mode is stored. `unwrap` stores an event with its type
	// and data. `keep` stores the unchanged value as a KafkaRecord event. Default: `unwrap`.
	StructuredCloudEvents string `json:"structured_cloudevents,omitempty" enum:"unwrap,keep"`
}

// KafkaTopic identifies the Kafka topic that is the source of truth for a Kafka-backed topic.
type KafkaTopic struct {
	KafkaCluster
	// Topic is the Kafka topic, which is created if it does not exist.
	Topic string `json:"topic"`
	// Partitions is the number of partitions if Gesta creates the topic. Default: the broker setting.
	Partitions int `json:"partitions,omitempty" min:"1" max:"10000"`
	// Partitioner is the algorithm that the topic's other producers use to map keys to partitions. Default: detected
	// from existing records.
	Partitioner string `json:"partitioner,omitempty" enum:"java,librdkafka,sarama"`
	// TransactionalID is the Kafka transactional ID. Set the same ID in two Gesta clusters so that only one of them
	// writes at a time. When the standby cluster receives an append, it fences the other cluster. It then reads
	// everything that the other cluster wrote before it writes the append. Default: unique per cluster.
	TransactionalID string `json:"transactional_id,omitempty"`
	// StructuredCloudEvents selects how a CloudEvent in structured mode is stored. `unwrap` stores an event with its type
	// and data. `keep` stores the unchanged value as a KafkaRecord event. Default: `unwrap`.
	StructuredCloudEvents string `json:"structured_cloudevents,omitempty" enum:"unwrap,keep"`
}

// KeepStructured is the value of StructuredCloudEvents that disables unwrapping.
const KeepStructured = "keep"

// kafkaTopicName matches valid Kafka topic names.
var kafkaTopicName = lazy.Regexp(`^[a-zA-Z0-9._-]{1,249}$`)

// checkKafkaTopic reports an invalid Kafka topic name as a problem with the given field.
func checkKafkaTopic(report reportFunc, field, name string) {
	if err := CheckKafkaTopic(name); err != nil {
		report(field, "%s", err)
	}
}

// CheckKafkaTopic returns an error if name is not a valid Kafka topic name.
func CheckKafkaTopic(name string) error {
	if kafkaTopicName().MatchString(name) && name != "." && name != ".." {
		return nil
	}
	return fmt.Errorf("is %.80q, which is not a valid Kafka topic name; use a-z, A-Z, 0-9, dot, dash and underscore", name)
}

func (c *KafkaCluster) check(at string, report reportFunc) {
	if len(c.Brokers) == 0 {
		report(at+"brokers", "is empty; list at least one broker as host:port")
	}
	for _, b := range c.Brokers {
		if host, port, err := net.SplitHostPort(b); err != nil || host == "" || port == "" || strings.Contains(b, "/") {
			report(at+"brokers", "contains %.80q; use host:port, for example kafka:9092", b)
		}
	}
	if t := c.TLS; t != nil && (t.Cert == "") != (t.Key == "") {
		report(at+"tls", "must have both cert and key, or neither")
	}
	if c.SASL != nil {
		c.SASL.check(at+"sasl.", report)
	}
	c.SchemaRegistry.check(at, report)
}

// WritesTo reports whether the subscription writes to the given Kafka topic.
func (s *Subscription) WritesTo(c *KafkaCluster, name string) bool {
	if s.To.Kafka == nil {
		return false
	}
	own, plain := s.To.Kafka.Name()
	return plain && own == name && s.To.Kafka.same(c)
}

// same reports whether two configurations share a broker and therefore probably refer to the same cluster.
func (c *KafkaCluster) same(other *KafkaCluster) bool {
	return slices.ContainsFunc(c.Brokers, func(b string) bool { return slices.Contains(other.Brokers, b) })
}

func (k *KafkaTopic) check(t *Topic, report reportFunc) {
	k.KafkaCluster.check("kafka.", report)
	checkKafkaTopic(report, "kafka.topic", k.Topic)
	if t.Partitions > 1 || len(t.Shards) > 1 {
		report("kafka", "requires a single shard; remove partitions and list at most one shard; use kafka.partitions to set the number of Kafka partitions")
	}
}
