//go:build unix

package sdk

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// consumerProcess is an SDK's program that starts a build with the entity kind $NAME and the resources $RESOURCES.
//
//  1. It tries to consume the subscriptions "missing" and "hook", and prints each name with the error's code.
//  2. It consumes the subscription $NAME, prints "consuming", and prints "key KEY" for each delivery.
//  3. When its input ends, it closes the client. The callback for an event of the type Last waits until shortly
//     afterwards, and then sends a command to the process's own entity $NAME/last.
type consumerProcess struct {
	name     string
	input    io.Closer
	out, log lockedBuffer
	wait     func() error
}

type lockedBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

func consumerResources(name string) string {
	return "{kind: topic, name: orders}\n---\n{kind: subscription, name: " + name + ", topic: orders, from: start}"
}

func startConsumer(t *testing.T, c *cluster, s sdk) *consumerProcess {
	cmd := withEnv(s.command(s.consumer...), c.env(), "NAME="+s.name, "RESOURCES="+consumerResources(s.name))
	p := &consumerProcess{name: s.name, wait: sync.OnceValue(cmd.Wait)}
	cmd.Stdout, cmd.Stderr = &p.out, &p.log
	var err error
	p.input, err = cmd.StdinPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // fails if it has exited
		_ = p.wait()
		if t.Failed() {
			t.Logf("the log of the %s consumer:\n%s", p.name, &p.log)
		}
	})
	return p
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// consumeTest is a cluster with a consumer of the topic orders in each SDK.
type consumeTest struct {
	*testing.T
	c         *cluster
	consumers []*consumerProcess
	// keys holds the idempotency keys that the consumers must have printed. They may print no others.
	keys map[string]bool
}

// testConsume checks that each SDK's consume delivers every event, with the specified key, whatever happens to the
// cluster.
func testConsume(t *testing.T, sdks []sdk) {
	ct := &consumeTest{T: t, c: startCluster(t), keys: map[string]bool{}}
	hook := httptest.NewServer(nil)
	defer hook.Close()
	ct.apply("{kind: topic, name: idle}\n---\n{kind: subscription, name: hook, topic: idle, to: {http: {url: '" + hook.URL + "'}}}")
	for _, s := range sdks {
		ct.consumers = append(ct.consumers, startConsumer(t, ct.c, s))
	}
	for _, p := range ct.consumers {
		testkit.Eventually(t, p.name+" is consuming", func() bool { return strings.Contains(p.out.String(), "consuming") })
		if got, want := p.out.String(), "missing not_found\nhook invalid\nconsuming\n"; got != want {
			t.Fatalf("%s printed %q, want %q", p.name, got, want)
		}
	}
	ct.loseNodesUnderLoad()
	ct.recreateSubscriptions()
	ct.resetCluster()
	ct.closeDuringDelivery()
}

func (t *consumeTest) apply(resources string) {
	t.Helper()
	_, _, err := t.c.db.Apply(t.Context(), []client.Declarations{{Text: []byte(resources)}})
	must(t.T, err)
}

// write appends an event. Like a command's events, it has the same ID as events of other streams.
func (t *consumeTest) write(key, eventType string, n int) error {
	event := client.Event{ID: fmt.Sprint("place/", n), Source: "/shop", Type: eventType}
	_, err := t.c.db.Append(t.Context(), client.Append{Topic: "orders", Key: key, Events: []client.Event{event}})
	return err
}

var printedKey = regexp.MustCompile(`(?m)^key (.*)\n`)

// awaitDeliveries waits until every consumer has received every stored event.
func (t *consumeTest) awaitDeliveries() {
	t.Helper()
	for e, err := range t.c.db.Read(t.Context(), client.TopicScope("orders"), client.ReadOptions{}).All() {
		must(t.T, err)
		for _, p := range t.consumers {
			var text string
			for _, part := range []string{p.name, e.Topic, e.Key, e.Source, e.ID, fmt.Sprint(e.Revision), "0"} {
				text += fmt.Sprintf("%d:%s", len(part), part)
			}
			t.keys[fmt.Sprintf("%x", sha256.Sum256([]byte(text)))] = true
		}
	}
	testkit.Eventually(t, "every event is delivered to every SDK", func() bool {
		printed := map[string]bool{}
		for _, p := range t.consumers {
			for _, match := range printedKey.FindAllStringSubmatch(p.out.String(), -1) {
				if !t.keys[match[1]] {
					t.Fatalf("%s printed the idempotency key %s, which no event has", p.name, match[1])
				}
				printed[match[1]] = true
			}
		}
		return len(printed) == len(t.keys)
	})
}

// loseNodesUnderLoad kills the leader, and later all nodes, while events are written and delivered.
func (t *consumeTest) loseNodesUnderLoad() {
	var written atomic.Int64
	var stop atomic.Bool
	var writers sync.WaitGroup
	stopWriting := func() { stop.Store(true); writers.Wait() }
	defer stopWriting()
	for _, key := range []string{"o-1", "o-2", "café", "票🎫"} { // the lengths in a key count UTF-8 bytes
		writers.Go(func() {
			for n := 0; !stop.Load(); n++ {
				if err := t.write(key, "Placed", n); err != nil {
					t.Error(err)
					return
				}
				written.Add(1)
				time.Sleep(10 * time.Millisecond) // a backlog would only prolong the test
			}
		})
	}
	awaitProgress := func() {
		target := written.Load() + 100
		testkit.Eventually(t, "the writers make progress", func() bool { return written.Load() >= target })
		for _, p := range t.consumers {
			before := len(p.out.String())
			testkit.Eventually(t, p.name+" receives events", func() bool { return len(p.out.String()) > before })
		}
	}
	awaitProgress()
	must(t.T, t.c.Kill(t.c.leader(t.T)))
	awaitProgress()
	t.c.killAll(t.T)
	t.c.start(t.T)
	awaitProgress()
	stopWriting()
	t.awaitDeliveries()
}

var missingSubscription = regexp.MustCompile(`failed; retrying.*subscription \S+ not found`)

// recreateSubscriptions checks that the error for a deleted subscription is retried, but logged only once.
func (t *consumeTest) recreateSubscriptions() {
	logged := func(p *consumerProcess) int {
		return len(missingSubscription.FindAllString(p.log.String(), -1))
	}
	for _, p := range t.consumers {
		must(t.T, t.c.db.DeleteResource(t.Context(), "subscription", p.name))
	}
	for _, p := range t.consumers {
		testkit.Eventually(t, p.name+" logs the error", func() bool { return logged(p) > 0 })
	}
	time.Sleep(time.Second) // several attempts fail
	for _, p := range t.consumers {
		if n := logged(p); n != 1 {
			t.Errorf("%s logged the missing subscription %d times, want once", p.name, n)
		}
		t.apply(strings.Replace(consumerResources(p.name), "from: start", "from: end", 1))
	}
	must(t.T, t.write("recreated", "Placed", 0))
	t.awaitDeliveries()
}

// resetCluster checks that the consumers continue on an empty cluster, where their builds recreate the subscriptions.
func (t *consumeTest) resetCluster() {
	t.c.reset(t.T)
	must(t.T, t.write("reset", "Placed", 0))
	t.awaitDeliveries()
}

// closeDuringDelivery checks that a closing client still decides its consumer's command, and acknowledges the event.
func (t *consumeTest) closeDuringDelivery() {
	for _, p := range t.consumers {
		testkit.Eventually(t, "the handler of "+p.name+" is attached", func() bool {
			kinds, _, _ := t.c.db.Kinds(t.Context(), p.name)
			return len(kinds) > 0 && kinds[0].Name == p.name
		})
	}
	must(t.T, t.write("last", "Last", 0))
	t.awaitDeliveries()
	for _, p := range t.consumers {
		must(t.T, p.input.Close())
	}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	for _, p := range t.consumers {
		exited := make(chan error, 1)
		go func() { exited <- p.wait() }()
		select {
		case err := <-exited:
			must(t.T, err)
		case <-ctx.Done():
			t.Fatalf("%s did not exit", p.name)
		}
		if head, err := t.c.db.Head(ctx, p.name, "last"); err != nil || head.Revision != 1 {
			t.Fatalf("the entity of %s has revision %d (%v), want 1 from the last callback", p.name, head.Revision, err)
		}
		if err := t.c.db.WaitForSubscription(ctx, p.name, ""); err != nil {
			t.Fatalf("%s did not acknowledge its last event: %v", p.name, err)
		}
	}
}
