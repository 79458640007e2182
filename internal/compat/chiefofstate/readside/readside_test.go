package readside

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

func enabledDefinition(at Definition) Definition {
	at.AutoStart, at.Enabled = true, true
	return at
}

// lane returns the status of a read side's tag, as shown by `gesta subscriptions`.
func (d *deployment) lane(id string, tag uint32) *gestav1.SubscriptionLane {
	d.t.Helper()
	var lane *gestav1.SubscriptionLane
	testkit.Eventually(d.t, id+" exists", func() bool {
		q := &gestav1.ListSubscriptionsRequest{Name: id, Lane: &tag}
		r, err := gestav1.NewSubscriptionsClient(d.node.Connect()).ListSubscriptions(testcluster.Context(d.t), q)
		if err != nil || len(r.GetLanes()) != 1 {
			return false
		}
		lane = r.GetLanes()[0]
		return true
	})
	return lane
}

// state returns the state of a read side's tag once its worker has started.
func (d *deployment) state(id string, tag uint32) (state string) {
	d.t.Helper()
	testkit.Eventually(d.t, id+" has started", func() bool {
		state = d.lane(id, tag).GetState()
		return state != subscription.Starting
	})
	return state
}

// TestDelivery checks the states and offsets of events delivered to two read sides.
func TestDelivery(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		one, two := &readHandler{}, &readHandler{}
		atOne, _ := serveRead(t, one)
		atTwo, _ := serveRead(t, two)
		d := deploy(t, 9, enabledDefinition(Definition{ID: "READSIDE_1", Handler: atOne}), enabledDefinition(Definition{ID: "readside_1", Handler: atTwo, Policy: policyStop}))
		var last *cospb.MetaData
		for _, text := range []string{"a", "b", "c"} {
			last = d.send("ä", text)
		}
		for _, h := range []*readHandler{one, two} {
			testkit.Eventually(t, "three events have arrived", func() bool { return len(h.callsFor("ä")) == 3 })
			got := h.callsFor("ä")[2]
			if !proto.Equal(got.GetMeta(), last) || string(got.GetState().GetValue()) != "abc" || string(got.GetEvent().GetValue()) != "c" {
				t.Errorf("got %v, but the command returned %v", got, last)
			}
			if parent := got.metadata.Get("traceparent"); len(parent) != 1 || !strings.Contains(parent[0], trace) {
				t.Errorf("the command's trace ends before the read side: %v", got.metadata)
			}
		}
		var before []uint64
		testkit.Eventually(t, "the tag's offset is stored", func() bool { before = d.offsets("READSIDE_1"); return before[3] > 2 })
		if len(before) != 9 || !slices.Equal(before[:3], []uint64{0, 0, 0}) || before[4] != 0 {
			t.Errorf("tags without events have offsets: %v", before)
		}
		d.send("test-id-0", "x") // tag 5
		testkit.Eventually(t, "offsets are positions in the whole journal", func() bool { return d.offsets("READSIDE_1")[5] > before[3] })
	})
}

// TestManager checks the management calls and their errors.
func TestManager(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		h := &readHandler{}
		at, _ := serveRead(t, h)
		off := Definition{ID: "off", Handler: at, AutoStart: true}
		d := deploy(t, 9, enabledDefinition(Definition{ID: "reads", Handler: at}), off)
		d.offsets("reads")
		d.send("test-id-0", "x") // tag 5
		d.send("test-id-1", "x") // tag 4
		testkit.Eventually(t, "both have arrived", func() bool { return len(h.callsFor("")) == 2 })
		m, ctx := d.manager(), testcluster.Context(t)

		if r, err := m.PauseReadSide(ctx, &cospb.PauseReadSideRequest{ReadSideId: "reads"}); err != nil || !r.GetSuccessful() {
			t.Fatal(r, err)
		}
		if r, err := m.ResumeReadSideByShard(ctx, &cospb.ResumeReadSideByShardRequest{ReadSideId: "reads", ClusterShardNumber: 4}); err != nil || !r.GetSuccessful() {
			t.Fatal(r, err)
		}
		d.send("test-id-0", "y")
		d.send("test-id-1", "y")
		testkit.Eventually(t, "the resumed tag continues", func() bool { return endsWith(h.callsFor("test-id-1"), "x", "y") })
		before := len(h.callsFor("test-id-1"))
		if d.state("reads", 5) != subscription.Paused || len(h.callsFor("test-id-0")) != 1 {
			t.Errorf("other tags are not paused: %v", d.lane("reads", 5))
		}
		if r, err := m.RestartReadSideByShard(ctx, &cospb.RestartReadSideByShardRequest{ReadSideId: "reads", ClusterShardNumber: 4}); err != nil || !r.GetSuccessful() {
			t.Fatal(r, err)
		}
		testkit.Eventually(t, "the tag restarts", func() bool { return endsWith(h.callsFor("test-id-1")[before:], "x", "y") })
		if r, err := m.ResumeReadSide(ctx, &cospb.ResumeReadSideRequest{ReadSideId: "reads"}); err != nil || !r.GetSuccessful() {
			t.Fatal(r, err)
		}
		testkit.Eventually(t, "all tags resume", func() bool { return endsWith(h.callsFor("test-id-0"), "x", "y") })
		testkit.Eventually(t, "the offset passes the tag's first event", func() bool { return d.offsets("reads")[5] > 1 })
		one, err := m.GetLatestOffsetByShard(ctx, &cospb.GetLatestOffsetByShardRequest{ReadSideId: "reads", ClusterShardNumber: 5})
		if err != nil || one.GetOffsets().GetClusterShardNumber() != 5 || one.GetOffsets().GetOffset() != d.offsets("reads")[5] {
			t.Errorf("%v %v", one, err)
		}

		for id, want := range map[string]codes.Code{"none": codes.Internal, "off": codes.Internal, "reads": codes.Unknown} {
			_, offset := m.GetLatestOffsetByShard(ctx, &cospb.GetLatestOffsetByShardRequest{ReadSideId: id, ClusterShardNumber: 9})
			_, restart := m.RestartReadSideByShard(ctx, &cospb.RestartReadSideByShardRequest{ReadSideId: id, ClusterShardNumber: 9})
			_, pause := m.PauseReadSideByShard(ctx, &cospb.PauseReadSideByShardRequest{ReadSideId: id, ClusterShardNumber: 9})
			_, resume := m.ResumeReadSideByShard(ctx, &cospb.ResumeReadSideByShardRequest{ReadSideId: id, ClusterShardNumber: 9})
			for _, err := range []error{offset, restart, pause, resume} {
				if status.Code(err) != want {
					t.Errorf("tag 9 of %s: got %v", id, err)
				}
			}
			if r, err := m.SkipOffsetByShard(ctx, &cospb.SkipOffsetByShardRequest{ReadSideId: id, ClusterShardNumber: 9}); err != nil || !r.GetSuccessful() {
				t.Errorf("skip returned %v %v", r, err)
			}
		}
	})
}

// TestSkipOffset checks that a skip removes only the failing event and completes before the call returns.
func TestSkipOffset(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		h := &readHandler{}
		h.reachable(func(_ context.Context, q *cospb.HandleReadSideRequest) (bool, error) {
			return string(q.GetEvent().GetValue()) != "bad", nil
		})
		at, _ := serveRead(t, h)
		d := deploy(t, 9, enabledDefinition(Definition{ID: "reads", Handler: at}))
		d.send("test-id-0", "bad")
		d.send("test-id-1", "good")
		d.send("test-id-0", "good")
		testkit.Eventually(t, "the event fails", func() bool { return len(h.callsFor("test-id-0")) > 0 && len(h.callsFor("test-id-1")) == 1 })
		testkit.Eventually(t, "the failure is reported", func() bool { return d.lane("reads", 5).GetFailures() > 0 })
		testkit.Eventually(t, "the other tag's event is handled", func() bool { return d.offsets("reads")[4] > 0 })
		before := d.offsets("reads")
		if r, err := d.manager().SkipOffset(testcluster.Context(t), &cospb.SkipOffsetRequest{ReadSideId: "reads"}); err != nil || !r.GetSuccessful() {
			t.Fatal(r, err)
		}
		if after := d.offsets("reads"); after[5] <= before[5] || after[4] != before[4] {
			t.Errorf("the offsets were %v and are %v", before, after)
		}
		testkit.Eventually(t, "later events arrive", func() bool {
			all := h.callsFor("test-id-0")
			return string(all[len(all)-1].GetEvent().GetValue()) == "good"
		})
	})
}

// TestSkipOffsetWhileUnreachable checks that no event is skipped while the handler is unreachable, unless the call
// names the tag.
func TestSkipOffsetWhileUnreachable(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		h := &readHandler{}
		at, handler := serveRead(t, h)
		handler.stop()
		d := deploy(t, 9, enabledDefinition(Definition{ID: "reads", Handler: at}))
		for _, text := range []string{"a", "b", "c"} {
			d.send("test-id-0", text)
		}
		testkit.Eventually(t, "the failure is reported", func() bool { return d.lane("reads", 5).GetFailures() > 0 })
		if r, err := d.manager().SkipOffset(testcluster.Context(t), &cospb.SkipOffsetRequest{ReadSideId: "reads"}); err != nil || !r.GetSuccessful() || d.lane("reads", 5).GetSkipped() != 0 {
			t.Errorf("%v %v, %v", r, err, d.lane("reads", 5))
		}
		one := &cospb.SkipOffsetByShardRequest{ReadSideId: "reads", ClusterShardNumber: 5}
		if r, err := d.manager().SkipOffsetByShard(testcluster.Context(t), one); err != nil || !r.GetSuccessful() || d.lane("reads", 5).GetSkipped() != 1 {
			t.Errorf("%v %v, %v", r, err, d.lane("reads", 5))
		}
		handler.start()
		testkit.Eventually(t, "the others arrive", func() bool { return len(h.callsFor("test-id-0")) == 2 })
	})
}

// TestPolicies checks how each policy treats a rejected event, and that other tags continue.
func TestPolicies(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		for policy, want := range map[string]struct {
			onError  string
			attempts int
		}{
			"": {resource.OnErrorWait, 1}, policyStop: {resource.OnErrorStop, 1}, policySkip: {resource.OnErrorParkEvent, 1}, policyReplaySkip: {resource.OnErrorParkEvent, 6}, policyReplayStop: {resource.OnErrorStop, 6},
		} {
			s := (&Definition{Policy: policy}).Spec(9)
			if s.OnError != want.onError || s.Retry.Attempts != want.attempts || policy != "" && s.Retry.Every.String() != "5s" {
				t.Errorf("%s maps to %s after %+v", policy, s.OnError, s.Retry)
			}
		}
		stops, skips := &readHandler{}, &readHandler{}
		var all []Definition
		for id, h := range map[string]*readHandler{"stops": stops, "skips": skips} {
			h.reachable(func(_ context.Context, q *cospb.HandleReadSideRequest) (bool, error) {
				return string(q.GetEvent().GetValue()) != "bad", nil
			})
			at, _ := serveRead(t, h)
			all = append(all, enabledDefinition(Definition{ID: id, Handler: at, Policy: map[string]string{"stops": policyStop, "skips": policySkip}[id]}))
		}
		d := deploy(t, 9, all...)
		d.send("test-id-0", "bad")
		d.send("test-id-0", "good")
		d.send("test-id-1", "good")
		testkit.Eventually(t, "the skipping read side continues", func() bool { return len(skips.callsFor("test-id-0")) == 2 && len(skips.callsFor("test-id-1")) == 1 })
		testkit.Eventually(t, "the other has stopped", func() bool { return d.state("stops", 5) == subscription.Stopped })
		if n := len(stops.callsFor("test-id-0")); n != 1 || d.state("stops", 4) != subscription.Running {
			t.Errorf("it was tried %d times; the next tag: %v", n, d.lane("stops", 4))
		}
		testkit.Eventually(t, "the skipped event is reported", func() bool {
			held := d.lane("skips", 5).GetHeld()
			return len(held) > 0 && held[0].GetParked()
		})
		if held := d.lane("skips", 5).GetHeld(); len(held) != 1 || !held[0].GetParked() || held[0].GetRevision() != 1 {
			t.Errorf("skipped event is not parked: %v", held)
		}
		skips.reachable(nil)
		if _, err := gestav1.NewSubscriptionsClient(d.node.Connect()).ReplaySubscription(testcluster.Context(t), &gestav1.ReplaySubscriptionRequest{Name: "skips"}); err != nil {
			t.Fatal(err)
		}
		testkit.Eventually(t, "the skipped event is delivered", func() bool { return len(skips.callsFor("test-id-0")) == 3 })
	})
}

// TestConcurrentApply applies the same definitions from several nodes and checks that only one version is created.
// Subscriptions created by an import are also managed as read sides.
func TestConcurrentApply(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		at, _ := serveRead(t, &readHandler{})
		all := []Definition{enabledDefinition(Definition{ID: "one", Handler: at}), enabledDefinition(Definition{ID: "TWO", Handler: at, Policy: policySkip})}
		d := deploy(t, 9)
		gw := d.node.Gateway()
		declare := func(all []Definition) {
			var nodes sync.WaitGroup
			for range 3 {
				r := &ReadSides{enabled: true, all: all, tags: 9, log: slog.New(slog.DiscardHandler)}
				nodes.Go(func() { r.applyWithRetry(testcluster.Context(t), gw) })
			}
			nodes.Wait()
		}
		declare(all)
		resources := gestav1.NewResourcesClient(d.node.Connect())
		versions := func(name string) int {
			r, err := resources.ListResourceVersions(testcluster.Context(t), &gestav1.ListResourceVersionsRequest{Kind: resource.KindSubscription, Name: name})
			if err != nil {
				t.Fatal(err)
			}
			return len(r.GetVersions())
		}
		if one, two := versions("one"), versions("TWO"); one != 1 || two != 1 {
			t.Errorf("they have %d and %d versions", one, two)
		}
		if declare(all[:1]); versions("one") != 1 || versions("TWO") != 2 {
			t.Errorf("the one without a definition has %d versions", versions("TWO"))
		}
	})
}

// TestDefinitionsChange restarts a node with different definitions and checks which operator actions persist.
func TestDefinitionsChange(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		h := &readHandler{}
		at, _ := serveRead(t, h)
		reads := enabledDefinition(Definition{ID: "reads", Handler: at})
		waits := Definition{ID: "waits", Handler: at, Enabled: true}
		d := deploy(t, 9, reads, waits)
		d.send("test-id-0", "x")
		testkit.Eventually(t, "the event arrives", func() bool { return len(h.callsFor("")) == 1 })
		if s := d.state("waits", 5); s != subscription.Paused {
			t.Errorf("new read side without autoStart is %s", s)
		}
		if _, err := d.manager().ResumeReadSide(testcluster.Context(t), &cospb.ResumeReadSideRequest{ReadSideId: "waits"}); err != nil {
			t.Fatal(err)
		}
		if _, err := d.manager().PauseReadSide(testcluster.Context(t), &cospb.PauseReadSideRequest{ReadSideId: "reads"}); err != nil {
			t.Fatal(err)
		}
		testkit.Eventually(t, "delivery continues", func() bool { return len(h.callsFor("")) == 2 })

		d.node.Crash()
		d.start(reads, waits)
		d.send("test-id-0", "y")
		testkit.Eventually(t, "the resumed read side continues", func() bool { return endsWith(h.callsFor(""), "y") })
		if s := d.state("reads", 5); s != subscription.Paused {
			t.Errorf("pause did not survive the restart: %s", s)
		}

		d.node.Crash()
		d.start(reads)
		testkit.Eventually(t, "the undefined read side is disabled", func() bool {
			_, err := d.manager().GetLatestOffset(testcluster.Context(t), &cospb.GetLatestOffsetRequest{ReadSideId: "waits"})
			return status.Code(err) == codes.Internal
		})
		d.send("test-id-0", "z")

		d.node.Crash()
		d.settings.Tags = 16 // test-id-0 has the tag 7
		d.start(reads, waits)
		testkit.Eventually(t, "delivery resumes from the checkpoint", func() bool {
			all := h.callsFor("")
			last := all[len(all)-1]
			return string(last.GetEvent().GetValue()) == "z" && last.metadata.Get("x-cos-event-tag")[0] == "7"
		})
	})
}

// TestAtLeastOnceDelivery repeatedly stops the handler and crashes the node under load. Under every policy, each
// event must arrive at least once and in order per entity.
func TestAtLeastOnceDelivery(t *testing.T) {
	testkit.Slow(t, "restarts a node under load")
	testcluster.Run(t, func(t *testing.T) {
		const entities, each = 12, 16
		h := &readHandler{}
		at, handler := serveRead(t, h)
		all := []Definition{enabledDefinition(Definition{ID: "skips", Handler: at, Policy: policySkip}), enabledDefinition(Definition{ID: "stops", Handler: at, Policy: policyStop})}
		d := deploy(t, 4, all...)
		for i := range each {
			var sent sync.WaitGroup
			for e := range entities {
				sent.Go(func() { d.send(fmt.Sprint("e", e), fmt.Sprint(i)) })
			}
			if i%4 == 1 {
				handler.stop()
			}
			sent.Wait()
			if i%4 == 3 {
				handler.start()
			}
			if i%5 == 4 {
				d.node.Crash()
				d.start(all...)
			}
		}
		for _, reads := range all {
			for e := range entities {
				newest := func() (n uint32) {
					for _, c := range h.callsFor(fmt.Sprint("e", e)) {
						if c.GetReadSideId() != reads.ID {
							continue
						}
						if r := c.GetMeta().GetRevisionNumber(); r > n+1 {
							t.Fatalf("%s got revision %d of entity %d after %d", reads.ID, r, e, n)
						} else {
							n = max(n, r)
						}
					}
					return n
				}
				q := &cospb.GetStateRequest{EntityId: fmt.Sprint("e", e)}
				r, err := cospb.NewChiefOfStateServiceClient(d.conn).GetState(testcluster.Context(t), q)
				if err != nil {
					t.Fatal(err)
				}
				testkit.Eventually(t, "everything has arrived", func() bool { return newest() == r.GetMeta().GetRevisionNumber() })
			}
		}
	})
}
