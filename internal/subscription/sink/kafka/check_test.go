package kafka

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/servers"
)

// check runs the checks of an apply.
func (k *testBroker) check(declared string, text func(resource.Text) (string, error)) ([]string, error) {
	k.t.Helper()
	r, err := Open(k.subscription(declared), text, nil)
	if err != nil {
		k.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(k.t.Context(), time.Minute)
	defer cancel()
	if r.Sink != nil {
		defer r.Sink.Close()
		return r.Sink.(*Sink).Check(ctx)
	}
	defer r.TxSink.Close()
	return r.TxSink.(*TxSink).Check(ctx)
}

// TestCheck checks that unusable configurations are reported at apply time, and that the check creates nothing.
func TestCheck(t *testing.T) {
	k, topic, compacted, small := sharedBroker(t), uniqueTopic(), uniqueTopic(), uniqueTopic()
	kafkatest.CreateTopic(t, k.admin, compacted, 1, "cleanup.policy=compact")
	kafkatest.CreateTopic(t, k.admin, small, 1, "max.message.bytes=1000", "retention.ms=3600000")
	for _, c := range []struct{ declared, notes, problem string }{
		{"topic: " + topic, "isolation.level=read_committed", ""},
		{"topic: " + topic + ", exactly_once: false", "", ""},
		{"topic: " + topic + ", cursors: " + small, "", "cleanup.policy=delete"},
		{"topic: " + compacted, "the latest event of each key", ""},
		{"topic: " + compacted + ", key: data.id", "", "use string(data.id)"},
		{"topic: " + compacted + ", key: string(data.id)", "the latest event of each key", ""},
		{"topic: " + small, "limits records to 1000 bytes", ""},
		{"topic: " + small + ", timestamp: time", "deletes records 1h0m0s after", ""},
	} {
		notes, err := k.check(c.declared, plainText)
		if !strings.Contains(strings.Join(notes, "\n"), c.notes) || (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("%s: %q, %v; want %q, %q", c.declared, notes, err, c.notes, c.problem)
		}
	}
	all, err := k.admin.ListTopics(t.Context(), topic)
	if err != nil || all[topic].Err == nil {
		t.Errorf("the check created the topic: %+v, %v", all, err)
	}
}

// TestPermissions grants ACLs one by one and checks that each missing permission is named.
func TestPermissions(t *testing.T) {
	t.Parallel()
	b, err := servers.StartKafka(securedBrokerSettings...)
	servers.Require(t, err)
	defer b.Stop()
	password := "wrong"
	text := func(t resource.Text) (string, error) {
		if t.Secret != "" {
			return password, nil
		}
		return t.Value, nil
	}
	const as = ", sasl: {mechanism: PLAIN, user: gesta, password: {secret: p}}"
	k := &testBroker{t: t, address: b.Addr}
	admin := k.adminAs("admin", "admin-pw")
	try := func(want string) {
		t.Helper()
		for begun := time.Now(); ; <-time.After(50 * time.Millisecond) { // ACLs take effect after a short delay
			_, err := k.check("topic: t"+as, text)
			if err != nil && strings.Contains(err.Error(), password) {
				t.Fatalf("the password is shown: %v", err)
			}
			var f *subscription.Failure
			if want == "" && err == nil || want != "" && errors.As(err, &f) && f.Fault == subscription.FaultSink && strings.Contains(f.Message, want) {
				return
			}
			if time.Since(begun) > time.Minute {
				t.Fatalf("%v, want %q", err, want)
			}
		}
	}
	try("SASL")
	password = "gesta-pw"
	allow := func(b *kadm.ACLBuilder, operations ...kadm.ACLOperation) {
		t.Helper()
		if _, err := admin.CreateACLs(t.Context(), b.Allow("User:gesta").AllowHosts().Operations(operations...)); err != nil {
			t.Fatal(err)
		}
	}
	try("grant Write on the transactional ID prefix gesta-")
	allow(kadm.NewACLs().TransactionalIDs("gesta-").ResourcePatternType(kadm.ACLPatternPrefixed), kadm.OpWrite, kadm.OpDescribe)
	try("gesta-cursors")
	if _, err := admin.CreateTopic(t.Context(), 8, 1, map[string]*string{"cleanup.policy": kadm.StringPtr("compact")}, "gesta-cursors"); err != nil {
		t.Fatal(err)
	}
	allow(kadm.NewACLs().Topics("gesta-cursors").ResourcePatternType(kadm.ACLPatternLiteral), kadm.OpWrite, kadm.OpDescribe)
	try("lacks permissions on topic gesta-cursors: READ, DESCRIBE_CONFIGS")
	allow(kadm.NewACLs().Topics("gesta-cursors").ResourcePatternType(kadm.ACLPatternLiteral), kadm.OpRead, kadm.OpDescribeConfigs)
	try("topic t")
	allow(kadm.NewACLs().Topics("t").ResourcePatternType(kadm.ACLPatternLiteral), kadm.OpWrite, kadm.OpDescribe, kadm.OpCreate)
	try("")

	// The brokers expire each session after four seconds. Reauthentication must not cause a failure.
	r, err := Open(k.subscription("topic: t"+as), text, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer r.TxSink.Close()
	s := &sink{TxSink: r.TxSink.(*TxSink), t: t, lane: subscription.Lane{Subscription: "a"}}
	s.load()
	for begun, n := time.Now(), 0; time.Since(begun) < 9*time.Second; n++ {
		s.commit(testEvent{"A", "a", fmt.Sprint(n)})
	}

	// The brokers expire an ID that is idle for a few seconds. The worker must then reload its checkpoint and continue.
	for there := true; there; <-time.After(100 * time.Millisecond) {
		found, err := admin.DescribeTransactions(t.Context(), transactionalID(s.lane))
		if err != nil {
			t.Fatal(err)
		}
		there = found[transactionalID(s.lane)].Err == nil
	}
	if err := s.try(testEvent{"A", "a", "late"}); !errors.Is(err, subscription.ErrCheckpointConflict) {
		t.Errorf("worker with an expired ID: %v", err)
	}
	s.load()
	s.commit(testEvent{"A", "a", "late"})
}
