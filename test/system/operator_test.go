package system

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/system/model"
)

// minEventAge is the time for which every event is kept, regardless of its topic's policy.
const minEventAge = time.Minute

// sealSegments writes enough unrelated events to seal the open segment of each shard.
func (s *system) sealSegments() {
	filler := payload{Note: strings.Repeat("x", entryBytes/2)}
	for shard := 1; shard <= s.shape.shards; shard++ {
		for range segmentBytes / len(filler.Note) {
			s.append(fmt.Sprint("filler-", shard), "filler", "Filled", 0, filler)
		}
	}
}

// ageEvents makes all existing events old enough for retention.
func (s *system) ageEvents() {
	s.sealSegments()
	advanceTime(minEventAge)
}

// enforce applies retention policies until they have removed what the model expects. It then withdraws them, because the
// model cannot predict when they would remove later events.
func (s *system) enforce(policies map[string]string) {
	s.policies = policies
	s.requireOwnershipNote(s.applyChanges())
	s.await("retention", s.checkEvents)
	s.policies = nil
	s.applyChanges()
}

func (s *system) expire() { s.enforce(map[string]string{model.Reviews: "{age: 1m}"}) }

func (s *system) compact() {
	s.enforce(map[string]string{model.Reviews: "{newest: true, after: 0s}", model.Orders: "{state: order/1, after: 0s}"})
}

func (s *system) migrate() {
	notes := s.applyChanges()
	if s.model.Config.DefeatsOwnership(s.model.Config.OwnerFields) {
		s.requireOwnershipNote(notes)
	}
}

// requireOwnershipNote checks the notes of an apply that defeats the ownership.
func (s *system) requireOwnershipNote(notes string) {
	if !strings.Contains(notes, "ownership "+ownershipName) {
		s.report("apply", fmt.Errorf("the notes do not name the ownership that the change defeats: %q", notes))
	}
}

func (s *system) deleteTopic(topic string) {
	deleted, err := s.admin.DeleteTopicWithEvents(s.t.Context(), topic, false)
	s.must(err)
	if !deleted.Done {
		s.fail("topic deletion", fmt.Errorf("topic %s still has events", topic))
	}
	s.apply(s.resources()...)
	s.awaitRecovery()
}

// eraseOwner requests an erasure, and waits for the end of its search.
func (s *system) eraseOwner(person string, now bool) {
	_, err := s.admin.EraseOwner(s.t.Context(), ownershipName, person, client.EraseOwnerOptions{Now: now})
	s.must(err)
	s.await("search", func() error {
		if r := s.ownerReceipt(person); r.state == "requested" {
			return fmt.Errorf("the search for %s has not ended: %+v", person, r)
		}
		return nil
	})
}

// deploy starts the model's builds with their views, and retires the others.
func (s *system) deploy() {
	for _, build := range s.model.Config.Builds {
		s.serve(build)
	}
	s.apply(s.resources()...)
	s.applied = s.resources()
	for build := range s.builds {
		if slices.Contains(s.model.Config.Builds, build) {
			continue
		}
		if !s.model.Config.Started {
			s.must(s.admin.DeleteResource(s.t.Context(), "view", customersViewName(build)))
		}
		s.retire(build)
	}
	s.awaitRecovery()
}

// changeAccess grants or revokes the analyst's access, and checks the records of that request and its outcome.
func (s *system) changeAccess() {
	if s.model.AnalystMayQuery {
		s.apply(analystRule)
	} else {
		s.must(s.admin.DeleteResource(s.t.Context(), "access", "reports"))
	}
	var records string
	for _, e := range s.read(s.admin, "audit", client.ReadOptions{Backwards: true, Limit: 2}) {
		records += string(e.Data)
	}
	if !strings.Contains(records, "token:analyst") || !strings.Contains(records, "ratings") {
		s.report("audited access", fmt.Errorf("the audit log lacks the rule's subject or view: %s", records))
	}
}

func (s *system) rebuildViews() {
	for _, name := range []string{"orders", "ratings", s.builds[s.model.Config.Builds[0]].customersView} {
		s.must(s.admin.RebuildView(s.t.Context(), name))
	}
}

func (s *system) rebuildSinks() {
	for _, name := range model.Sinks {
		_, err := s.admin.ForceRebuildSubscription(s.t.Context(), name)
		s.must(err)
	}
	s.awaitRecovery()
}

func (s *system) pauseCopies() {
	for _, name := range s.model.Sources() {
		s.must(s.admin.PauseSource(s.t.Context(), name, false))
	}
	for _, name := range model.Sinks {
		s.must(s.admin.PauseSubscription(s.t.Context(), name))
	}
	s.awaitRecovery()
}

func (s *system) resumeCopies() {
	for _, name := range s.model.Sources() {
		s.must(s.admin.ResumeSource(s.t.Context(), name, false))
	}
	for _, name := range model.Sinks {
		s.must(s.admin.ResumeSubscription(s.t.Context(), name))
	}
}

// crash cuts the power of the named nodes, or of all, and starts them again.
func (s *system) crash(names ...string) {
	s.cluster.Crash(names...)
	s.restart(names...)
}

func (s *system) restart(names ...string) {
	for _, n := range s.cluster.Nodes(names...) {
		s.resetConnectors(n)
	}
	s.cluster.Launch(names...)
	s.awaitBackup()
	s.awaitRecovery()
}

// failOver crashes the leader of the reviews' shard, and starts it again once it has a successor, if it can have one.
func (s *system) failOver() {
	shard := uint32(s.shape.shards)
	leader := s.cluster.Leader(shard)
	s.cluster.Crash(leader)
	if s.shape.nodes > 1 {
		s.cluster.Leader(shard)
		s.awaitBackup()
	}
	s.restart(leader)
}

// eraseOwnerWithout erases an owner while a node is down.
func (s *system) eraseOwnerWithout(person, node string) {
	s.cluster.Crash(node)
	s.awaitBackup() // which needs a leader for each shard
	s.eraseOwner(person, true)
	s.cluster.Settle()
	s.checkReceiptsDuringStep()
	s.restart(node)
}

// replaceNode replaces a node that has lost its disk.
func (s *system) replaceNode(name string) {
	s.cluster.Crash(name)
	s.await("node removal", func() error { return s.admin.RemoveNode(s.t.Context(), name) })
	s.joinAndLookUp(name)
	s.awaitVoters()
	s.startApplication()
	s.awaitBackup()
	if name == sinkNode {
		s.rebuildSinks()
	}
	s.awaitRecovery()
}

// join adds an empty node to the cluster.
func (s *system) join(name string) {
	member := s.cluster.Running()[0]
	n := s.cluster.Add(name)
	s.configure(n)
	n.Config.Cluster.Join = member.Config.Cluster.PeerListen
	s.await("node registration", func() error { return s.admin.AddNode(s.t.Context(), name, n.Config.Cluster.PeerListen) })
	n.Start()
}

func (s *system) awaitVoters() {
	for shard := 1; shard <= s.shape.shards; shard++ {
		s.cluster.AwaitVoters(uint32(shard), nodeNames[:s.shape.nodes]...)
	}
}

// awaitRecovery waits until the cluster reports that it has completed a change or recovered from a fault.
func (s *system) awaitRecovery() {
	s.t.Helper()
	s.await("recovery", s.checkStatus)
}
