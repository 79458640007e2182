package kafka

import (
	"context"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

func (j *fakeLog) check() ([]string, error) {
	ctx, cancel := context.WithTimeout(j.t.Context(), testTimeout)
	defer cancel()
	return j.connector.Check(ctx)
}

func asUser(user string) func(*fakeLog) {
	return func(j *fakeLog) { j.spec.Kafka.SASL = saslOf(user) }
}

// awaitCheckError waits until Check fails with the given text, or succeeds if it is empty. ACL changes take a moment to apply.
func (j *fakeLog) awaitCheckError(message string) {
	j.t.Helper()
	for ctx := (&kafkaFixture{t: j.t}).context(); ; {
		_, err := j.check()
		if message == "" && err == nil || message != "" && err != nil && strings.Contains(err.Error(), message) && errs.CodeOf(err) == errs.Invalid {
			return
		}
		if ctx.Err() != nil {
			j.t.Fatalf("%v, want %q", err, message)
		}
	}
}

// TestCheck verifies that configuration problems are reported with a remedy when the source is applied.
func TestCheck(t *testing.T) {
	k := newKafkaFixture(t, 1, "cleanup.policy=compact,delete", "retention.ms=3600000")
	k.write(0, "a")
	notes, err := k.source().check()
	if all := strings.Join(notes, "\n"); err != nil || !strings.Contains(all, "is compacted") || !strings.Contains(all, "retention of 1h0m0s") {
		t.Errorf("%q, %v", notes, err)
	}
	k.source(startingFrom("0:1")).awaitCheckError("")
	k.source(startingFrom("0:2")).awaitCheckError("has offsets 0 to 1")
	k.source(func(j *fakeLog) { j.spec.Kafka.Topic = "other" }).awaitCheckError("Kafka topic other not found")
	k.source(func(j *fakeLog) { j.spec.Kafka.SASL = saslOf("nobody") }).awaitCheckError("Kafka rejected the request: ")

	user := k.source(asUser("gesta"))
	user.awaitCheckError("READ and DESCRIBE")
	for _, right := range []kadm.ACLOperation{kadm.OpDescribe, kadm.OpRead} {
		acl := kadm.NewACLs().Topics(k.topic).ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:gesta").AllowHosts().Operations(right)
		_, err := k.admin.CreateACLs(k.context(), acl)
		must(t, err)
		if right == kadm.OpDescribe {
			user.awaitCheckError("lacks permissions on topic TestCheck; grant READ")
		}
	}
	user.awaitCheckError("")
	must(t, user.open())
	user.expect("a")
}

// TestListenerIsNotABroker connects to an address at which the listener is not a broker.
func TestListenerIsNotABroker(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer l.Close()
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_ = c.Close() // close without responding
		}
	}()
	addr := l.Addr().String()
	_, err = newKafkaFixture(t, 1).source(func(j *fakeLog) { j.spec.Kafka.KafkaCluster = resource.KafkaCluster{Brokers: []string{addr}} }).check()
	if err == nil || !strings.Contains(err.Error(), "cannot reach any broker at "+addr) || errs.CodeOf(err) == errs.Invalid {
		t.Error(err)
	}
}
