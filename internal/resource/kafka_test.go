package resource

import (
	"strings"
	"testing"
)

// TestKafka checks that invalid Kafka settings are rejected with a remedy.
func TestKafka(t *testing.T) {
	const good = "kind: subscription\nname: a\ntopic: b\nto: {kafka: {brokers: ['k:9092'], topic: orders}}"
	s := read(t, good)[0].Body.(*Subscription)
	if !s.IsExternal() || s.To.Kind() != "kafka" || s.StartingPoint() != "start" || !s.To.Kafka.IsExactlyOnce() || s.To.Kafka.Cursors != "gesta-cursors" || s.To.Kafka.Compression != "lz4" {
		t.Errorf("%+v", s.To.Kafka)
	}
	for _, c := range []struct{ old, new, problem string }{
		{"topic: orders", "topic: 'orders.{data.region}'", ""},
		{"topic: orders", "topic: orders, exactly_once: false", ""},
		{"topic: orders", "topic: orders, sasl: {mechanism: OAUTHBEARER, token: {secret: t}}", ""},
		{"topic: orders", "topic: or/ders", `to.kafka.topic is "or/ders", which is not a valid Kafka topic name`},
		{"topic: orders", "topic: gesta-cursors", "to.kafka.cursors must differ from the topic that events are written to"},
		{"topic: orders", "topic: orders, cursors: 'a b'", "to.kafka.cursors is"},
		{"topic: orders", "topic: orders, partitioner: murmur", "must be java, librdkafka, sarama"},
		{"topic: orders", "topic: orders, sasl: {mechanism: PLAIN, user: ann}", "to.kafka.sasl.mechanism is PLAIN, which needs user and password"},
		{"topic: orders", "topic: orders, sasl: {mechanism: PLAIN, user: a, password: b, token: c}", "to.kafka.sasl.token is supported only with OAUTHBEARER"},
		{"topic: orders", "topic: orders, sasl: {mechanism: OAUTHBEARER}", "to.kafka.sasl.token is missing"},
		{"topic: orders", "topic: orders, cloudevents: structured", ""},
		{"topic: orders", "topic: orders, sasl: {mechanism: OAUTHBEARER, token: t, extensions: {logicalCluster: lkc-1}}", ""},
		{"topic: orders", "topic: orders, sasl: {mechanism: OAUTHBEARER, token: t, extensions: {auth: x}}", "must not be auth"},
		{"topic: orders", "topic: orders, sasl: {mechanism: OAUTHBEARER, token: t, extensions: {a: é}}", "to.kafka.sasl.extensions.a must be printable ASCII"},
		{"topic: orders", "topic: orders, sasl: {mechanism: PLAIN, user: a, password: b, extensions: {a: b}}", "extensions is supported only with OAUTHBEARER"},
		{"topic: orders", "topic: orders, sasl: {mechanism: PLAIN, user: a, password: b, aws: {}}", "aws is supported only with AWS_MSK_IAM"},
		{"topic: orders", "topic: orders, sasl: {mechanism: AWS_MSK_IAM}", "to.kafka.sasl.aws is missing"},
		{"topic: orders", "topic: orders, sasl: {mechanism: AWS_MSK_IAM, aws: {access_key_id: a}}", "must have access_key_id and secret_access_key"},
		{"topic: orders", "topic: orders, sasl: {mechanism: AWS_MSK_IAM, aws: {access_key_id: a, credentials_url: 'http://agent/'}}", "not both"},
		{"topic: orders", "topic: orders, sasl: {mechanism: AWS_MSK_IAM, aws: {credentials_url: agent}}", "credentials_url is not a valid URL"},
		{"topic: orders", "topic: orders, sasl: {mechanism: AWS_MSK_IAM, aws: {credentials_url: 'http://agent/', credentials_token: {secret: t}}}", ""},
		{"topic: orders", "topic: orders, sasl: {mechanism: AWS_MSK_IAM, aws: {credentials_url: 'http://agent/', credentials_token: t}}", "must refer to a secret"},
		{"topic: orders", "topic: orders, tls: {cert: a.pem}", "to.kafka.tls must have both cert and key"},
		{"'k:9092'", "'kafka://k:9092'", "use host:port"},
		{"'k:9092'", "k", "use host:port"},
		{"['k:9092']", "[]", "to.kafka.brokers is empty"},
	} {
		_, err := Read(File{Name: "a.yaml", Text: []byte(strings.Replace(good, c.old, c.new, 1))})
		if (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("%s: %v", c.new, err)
		}
	}
}
