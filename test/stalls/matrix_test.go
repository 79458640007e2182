//go:build unix

package stalls

import (
	"context"
	"crypto/rand"
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// row is a component, and how it reacts to each kind of obstacle.
type row struct {
	name     string
	nodes    int // the size of the cluster, if it is more than 1
	start    func(*site, *shared)
	settings []func(*node.Config)
	// realTime is set if the connector opens real sockets.
	realTime bool

	refuses, hangs, diskFull, nodeRemoved, secretMissing, handlerMissing cell
}

// cell is an obstacle and the problem that it must raise, or else the reason why the obstacle does not apply.
type cell struct {
	obstruct       obstacle
	code           health.Code
	subject, cause string // cause is a regular expression
	inapplicable   string
}

// obstacle stops a site's component until the result is called.
type obstacle func(*site) (remove func())

func raises(o obstacle, code health.Code, subject, cause string) cell {
	return cell{obstruct: o, code: code, subject: subject, cause: cause}
}

func because(reason string) cell { return cell{inapplicable: reason} }

func sourceStalls(o obstacle, cause string) cell { return raises(o, health.SourceStalled, "x", cause) }

func sinkStalls(o obstacle, cause string) cell {
	return raises(o, health.SubscriptionStalled, "x", cause)
}

var (
	followsLeader = because("it moves to the shard's next leader, which TestHealthyCluster covers")
	onEveryNode   = because("every replica does this for its own files")
	noSecret      = because("it has no secret")
	noHandler     = because("it calls no handler")
	logOnly       = because("its target is the shard's log, which refuses writes only if the disk is full")
)

// Causes that several rows expect.
const (
	refusedCause   = "connection refused"
	silentCause    = "no response|not respond|timeout|timed out|deadline"
	lowDiskCause   = "min_free_disk"
	noSpaceCause   = "no space"
	secretCause    = "secret key not found"
	noHandlerCause = "no handler is attached"
)

// sourceRow returns the row of a source that connects to a server.
func sourceRow(name string, start func(*site, *shared)) row {
	return row{name: name, start: start, realTime: true,
		refuses: sourceStalls(failsProbe(serverRefuses, refusedCause), refusedCause), hangs: sourceStalls(serverHangs, silentCause), diskFull: sourceStalls(fillDisk, lowDiskCause),
		nodeRemoved: followsLeader, secretMissing: sourceStalls(removeSecret(sourceControl), secretCause), handlerMissing: noHandler}
}

// sinkRow returns the row of a sink that connects to a server.
func sinkRow(name string, start func(*site, *shared), diskFull cell) row {
	refuses := failsProbe(serverRefuses, refusedCause)
	if name == "webhook sink" { // a single node does not probe it
		refuses = serverRefuses
	}
	return row{name: name, start: start, realTime: true,
		refuses: sinkStalls(refuses, refusedCause), hangs: sinkStalls(serverHangs, silentCause), diskFull: diskFull,
		nodeRemoved: followsLeader, secretMissing: sinkStalls(removeSecret(subscriptionControl("x")), secretCause), handlerMissing: noHandler}
}

// rewriteRow returns the row of a component that rewrites segment files. work gives it something to do.
func rewriteRow(name string, code health.Code, work func(*site)) row {
	with := func(o obstacle, cause string) cell { return raises(thenSeal(thenWork(o, work)), code, "1", cause) }
	return row{name: name,
		refuses:     with(rewritesDenied, "permission denied"),
		hangs:       with(rewritesHang, "no progress while removing deleted events"),
		diskFull:    with(rewritesLackSpace, noSpaceCause),
		nodeRemoved: onEveryNode, secretMissing: noSecret, handlerMissing: noHandler}
}

// jobRow returns the row of a retention job, which asks the meta group before it deletes anything.
func jobRow(name string, code health.Code, activity string, work func(*site)) row {
	return row{name: name,
		refuses:     raises(thenWork(func(s *site) func() { return s.metadata.refuse(errRefused) }, work), code, "1", activity+": "+errRefused.Error()),
		hangs:       raises(thenWork(func(s *site) func() { return s.metadata.hang() }, work), code, "1", "no progress while "+activity),
		diskFull:    because("a full disk still accepts removal records, so that deleting events can free it"),
		nodeRemoved: followsLeader, secretMissing: noSecret, handlerMissing: noHandler}
}

func constraintStalls(o obstacle, cause string) cell {
	return raises(thenConstrain(o), health.UniqueStalled, "x", cause)
}

func ownershipStalls(o obstacle, cause string) cell {
	return raises(o, health.ErasureStalled, "1", cause)
}

func compressionStalls(o obstacle, cause string) cell {
	return raises(thenWork(o, func(s *site) { s.fillSegments("large") }), health.CompressionStalled, "1", cause)
}

var errRefused = errors.New("access denied")

var matrix = []row{
	sourceRow("postgres source", startPostgresSource),
	sourceRow("mysql source", startMySQLSource),
	sourceRow("kafka source", startKafkaSource),
	sourceRow("kafka-backed topic", startBackedTopic),
	{name: "derived topic", start: startDerivedTopic,
		refuses: logOnly, hangs: sourceStalls(withBacklog(sourceControl, logHangs), "no progress"), diskFull: sourceStalls(withBacklog(sourceControl, fillDisk), lowDiskCause),
		nodeRemoved: followsLeader, secretMissing: noSecret, handlerMissing: noHandler},

	sinkRow("postgres sink", startPostgresSink, sinkStalls(trigger("drop function fail cascade",
		"create function fail() returns trigger language plpgsql as $$ begin raise disk_full; end $$",
		"create trigger fail before insert on copied for each row execute function fail()"), "53100")),
	sinkRow("mysql sink", startMySQLSink, sinkStalls(trigger("drop trigger fail",
		"create trigger fail before insert on copied for each row signal sqlstate 'HY000' set mysql_errno = 1021"), "1021")),
	sinkRow("kafka sink", startKafkaSink, because("its checkpoint is in Kafka, and a broker whose disk is full shuts down, so it refuses")),
	sinkRow("webhook sink", startWebhookSink, sinkStalls(fillTarget, "507")),
	{name: "chief of state sink", start: startChiefOfStateSink, realTime: true,
		refuses: sinkStalls(serverRefuses, "cannot be reached|"+refusedCause), hangs: sinkStalls(serverHangs, silentCause), diskFull: sinkStalls(fillTarget, "507"),
		nodeRemoved: followsLeader, secretMissing: noSecret, handlerMissing: because("its handler is its target")},
	{name: "sqlite sink", nodes: 3, start: startSQLiteSink,
		refuses: sinkStalls(trigger("drop trigger fail", "create trigger fail before insert on copied begin select raise(abort, 'confidential'); end"), "SQLITE_CONSTRAINT"),
		hangs:   sinkStalls(trigger("commit", "begin immediate"), "SQLITE_BUSY|"+silentCause),
		// SQLite reports a table without unused row IDs as a full disk.
		diskFull: sinkStalls(trigger("drop trigger fail", "create table exhausted (id integer primary key autoincrement)", "insert into exhausted values (9223372036854775807)",
			"create trigger fail before insert on copied begin insert into exhausted values (null); end"), "SQLITE_FULL"),
		nodeRemoved:   raises(removeSQLiteNode, health.SubscriptionStopped, "x", "node n3.* is not a member"),
		secretMissing: noSecret, handlerMissing: noHandler},
	{name: "entity sink", start: startEntitySink,
		refuses: sinkStalls(targetRefuses, "handler_failed|circuit_breaker"), hangs: sinkStalls(targetHangs, silentCause), diskFull: sinkStalls(withBacklog(subscriptionControl("x"), fillDisk), "no_space|"+lowDiskCause),
		nodeRemoved: followsLeader, secretMissing: noSecret, handlerMissing: sinkStalls(detach, noHandlerCause)},
	{name: "consumer group", start: startConsumerGroup,
		refuses: sinkStalls(targetRefuses, "consumers return errors"), hangs: sinkStalls(targetHangs, "acknowledge"), diskFull: because("a full disk still accepts checkpoints, which release events for deletion"),
		nodeRemoved: followsLeader, secretMissing: noSecret, handlerMissing: sinkStalls(detach, "no consumer is connected")},

	{name: "issuer", start: startIssuer, realTime: true,
		refuses:     raises(serverRefuses, health.ResourceUnusable, "issuer/x", refusedCause),
		hangs:       because("a probe times out after 10 seconds of real time, and then fails in the same way"),
		diskFull:    because("it keeps its keys in memory"),
		nodeRemoved: because("every node fetches the keys"), secretMissing: noSecret, handlerMissing: noHandler},

	{name: "timers", start: startTimers,
		refuses:     logOnly,
		hangs:       raises(withDueTimer(logHangs), health.TimersStalled, "1", "no progress while firing timers"),
		diskFull:    raises(withDueTimer(fillDisk), health.TimersStalled, "1", lowDiskCause),
		nodeRemoved: followsLeader, secretMissing: noSecret,
		handlerMissing: raises(detach, health.ActionsStalled, "target", noHandlerCause)},
	{name: "actions", start: startActions,
		refuses:     raises(targetRefuses, health.ActionsStalled, "target", "handler_failed|circuit_breaker"),
		hangs:       raises(targetHangs, health.ActionsStalled, "target", silentCause),
		diskFull:    raises(withPendingAction(fillDisk), health.ActionsStalled, "target", "no_space|"+lowDiskCause),
		nodeRemoved: followsLeader, secretMissing: noSecret,
		handlerMissing: raises(detach, health.ActionsStalled, "target", noHandlerCause)},

	jobRow("retention", health.RetentionStalled, "deleting expired events", exceedLimit),
	rewriteRow("compaction", health.RetentionStalled, supersede),
	jobRow("topic deletion", health.ErasureStalled, "removing the events of deleted topics", deleteTopic),
	rewriteRow("erasure", health.ErasureStalled, erase),
	{name: "ownership", start: startOwnership,
		refuses:     ownershipStalls(thenWork(erasuresRefused, eraseOwner), "of an owner: "+errRefused.Error()),
		hangs:       ownershipStalls(thenWork(erasuresHang, eraseOwner), "no progress while erasing the streams of an owner"),
		diskFull:    ownershipStalls(withPendingOwner(fillDisk), lowDiskCause),
		nodeRemoved: followsLeader, secretMissing: noSecret, handlerMissing: noHandler},
	{name: "constraint", start: startConstrainedKind,
		refuses:     constraintStalls(targetRefuses, "cannot compute the state"),
		hangs:       constraintStalls(targetHangs, "no progress while recording the unique values of target"),
		diskFull:    constraintStalls(fillDisk, lowDiskCause),
		nodeRemoved: followsLeader, secretMissing: noSecret,
		handlerMissing: constraintStalls(detach, "no handler for target is attached")},
	{name: "compression", settings: []func(*node.Config){func(c *node.Config) { c.CompressAfter = "1s" }},
		refuses:     compressionStalls(rewritesDenied, "permission denied"),
		hangs:       compressionStalls(rewritesHang, "no progress while compressing segment"),
		diskFull:    compressionStalls(rewritesLackSpace, noSpaceCause),
		nodeRemoved: onEveryNode, secretMissing: noSecret, handlerMissing: noHandler},

	{name: "backup", start: startBackup,
		refuses:       raises(targetRefuses, health.BackupStalled, "x", errRefused.Error()),
		hangs:         raises(targetHangs, health.BackupStalled, "x", "no progress|"+silentCause),
		diskFull:      raises(fillTarget, health.BackupStalled, "x", noSpaceCause),
		nodeRemoved:   followsLeader,
		secretMissing: raises(removeSecret(backupControl), health.BackupStalled, "x", secretCause), handlerMissing: noHandler},
	{name: "replica", nodes: 3, start: func(s *site, _ *shared) { s.keepAppending() },
		refuses:       raises(onFollower(failSyncs), health.ReplicaStopped, "n3/1", "input/output error"),
		hangs:         raises(onFollower(func(_ *site, m *member) func() { return m.disk.syncs.hang() }), health.ReplicaStalled, "n3/1", "disk|writ"),
		diskFull:      raises(onFollower(func(_ *site, m *member) func() { return m.fill() }), health.DiskFull, "n3", "free"),
		nodeRemoved:   raises(replaceNode, health.UnderReplicated, "1", "removed"),
		secretMissing: because("TestFailingProbes covers the files that a node reads when it starts"), handlerMissing: noHandler},
}

// TestMatrix puts each obstacle in the way of each component that can run in virtual time.
func TestMatrix(t *testing.T) {
	testkit.Slow(t, "waits for stalls and backoffs")
	for _, r := range matrix {
		if !r.realTime {
			t.Run(r.name, func(t *testing.T) { testcluster.Run(t, func(t *testing.T) { r.test(t, nil) }) })
		}
	}
}

// TestMatrixWithServers runs the other rows concurrently, each with its own node. They wait for conditions only, so the
// short threshold cannot fail them on a busy machine.
func TestMatrixWithServers(t *testing.T) {
	testkit.Slow(t, "waits for stalls and backoffs")
	all := newShared(t)
	var rows sync.WaitGroup // t.Parallel would run only one for each CPU
	for _, r := range matrix {
		if r.realTime {
			rows.Go(func() { t.Run(r.name, func(t *testing.T) { r.test(t, all) }) })
		}
	}
	rows.Wait()
}

func (r *row) test(t *testing.T, all *shared) {
	s := newSite(t, max(r.nodes, 1), 2*time.Second, r.settings...)
	if r.start != nil {
		r.start(s, all)
	}
	for _, c := range []struct {
		name string
		cell
	}{
		{"target refuses", r.refuses}, {"target hangs", r.hangs}, {"disk full", r.diskFull},
		{"secret missing", r.secretMissing}, {"handler missing", r.handlerMissing}, {"node removed", r.nodeRemoved},
	} {
		if c.obstruct == nil {
			if c.inapplicable == "" {
				t.Errorf("%s: the cell has neither an obstacle nor a reason", c.name)
			}
			continue
		}
		c.test(s, c.name)
	}
}

// test checks that the obstacle raises its problem, and that removing it clears all problems.
func (c cell) test(s *site, name string) {
	s.awaitHealthy("before the obstacle: " + name)
	began, remove, cause := time.Now(), c.obstruct(s), regexp.MustCompile(c.cause)
	s.Await(name+" raises "+string(c.code)+" with the cause "+c.cause, func() bool {
		return slices.ContainsFunc(s.problems(), func(p client.Problem) bool {
			found := p.Code == string(c.code) && p.Subject == c.subject && cause.MatchString(p.Cause)
			if found {
				s.t.Logf("%s, after %s: %s", name, time.Since(began).Round(time.Second), p.Cause)
			}
			return found
		})
	})
	s.Await("the displayed state agrees with the problem", func() bool { return !s.looksHealthy(c.code) })
	remove()
	s.awaitHealthy("after the obstacle: " + name)
}

// looksHealthy reports whether the source or subscription that has a problem is listed as running, or a source with a
// known lag.
func (s *site) looksHealthy(code health.Code) bool {
	switch code {
	case health.SourceStalled:
		all, err := s.client.Sources(s.t.Context(), "x")
		return err != nil || all[0].State == "running" || !all[0].LagUnknown
	case health.SubscriptionStalled:
		all, err := s.client.SubscriptionLanes(s.t.Context(), "x")
		return err != nil || all[0].State == "running"
	}
	return false
}

// failsProbe returns an obstacle that also waits until o has failed the probe of the resource x.
func failsProbe(o obstacle, cause string) obstacle {
	return thenWork(o, func(s *site) {
		s.Await("the probe fails with "+cause, func() bool {
			return slices.ContainsFunc(s.problems(), func(p client.Problem) bool {
				return p.Code == string(health.ResourceUnusable) && strings.Contains(p.Cause, cause)
			})
		})
	})
}

func (s *site) disk() *disk { return s.members["n1"].disk }

func serverRefuses(s *site) func() { return s.proxy.refuse() }
func serverHangs(s *site) func()   { return s.proxy.traffic.hang() }
func targetRefuses(s *site) func() { return s.requests.refuse(errRefused) }
func targetHangs(s *site) func()   { return s.requests.hang() }
func fillTarget(s *site) func()    { return s.requests.refuse(syscall.ENOSPC) }
func logHangs(s *site) func()      { return s.disk().syncs.hang() }

func erasuresRefused(s *site) func()   { return s.erasures.refuse(errRefused) }
func erasuresHang(s *site) func()      { return s.erasures.hang() }
func rewritesDenied(s *site) func()    { return s.disk().rewrites.refuse(syscall.EACCES) }
func rewritesHang(s *site) func()      { return s.disk().rewrites.hang() }
func rewritesLackSpace(s *site) func() { return s.disk().rewrites.refuse(syscall.ENOSPC) }

func detach(s *site) func() {
	s.detach()
	return s.attach
}

func (m *member) fill() (free func()) {
	m.disk.full.Store(true)
	return func() { m.disk.full.Store(false) }
}

// fillDisk fills the disk of a single node, and waits until its shard rejects appends.
func fillDisk(s *site) func() {
	free := s.members["n1"].fill()
	s.Await("appends are rejected", func() bool {
		return client.CodeOf(s.append(s.t.Context(), "orders", 0, eventData)) == client.CodeNoSpace
	})
	return free
}

// trigger returns an obstacle that executes statements in the site's database, and undo to remove it.
func trigger(undo string, statements ...string) obstacle {
	return func(s *site) func() {
		s.run(statements...)
		return func() { s.run(undo) }
	}
}

// control pauses and resumes a component.
type control struct {
	pause, resume func(*client.Client, context.Context) error
}

var (
	sourceControl = control{
		func(c *client.Client, ctx context.Context) error { return c.PauseSource(ctx, "x", false) },
		func(c *client.Client, ctx context.Context) error { return c.ResumeSource(ctx, "x", false) },
	}
	backupControl = control{
		func(c *client.Client, ctx context.Context) error { return c.PauseBackup(ctx, "x") },
		func(c *client.Client, ctx context.Context) error { return c.ResumeBackup(ctx, "x", false) },
	}
	timerControl = control{(*client.Client).PauseTimers, (*client.Client).ResumeTimers}
)

func subscriptionControl(name string) control {
	return control{
		func(c *client.Client, ctx context.Context) error { return c.PauseSubscription(ctx, name) },
		func(c *client.Client, ctx context.Context) error { return c.ResumeSubscription(ctx, name) },
	}
}

// restart pauses a component, which must be reported, calls meanwhile, and resumes the component.
func (c control) restart(s *site, meanwhile func()) {
	paused := func() bool {
		return slices.ContainsFunc(s.problems(), func(p client.Problem) bool { return strings.HasSuffix(p.Code, "_paused") })
	}
	s.retry(func() error { return c.pause(s.client, s.t.Context()) })
	s.Await("the pause is reported", paused)
	meanwhile()
	s.Await("the component is resumed", func() bool {
		c.tryResume(s)
		return !paused()
	})
}

// tryResume ignores errors, because the call may wait for the component or report its obstacle.
func (c control) tryResume(s *site) {
	ctx, cancel := context.WithTimeout(s.t.Context(), s.threshold)
	defer cancel()
	_ = c.resume(s.client, ctx)
}

// removeSecret returns an obstacle that restarts a component without its secret. A running one has already read it,
// so only its probe fails until then.
func removeSecret(c control) obstacle {
	return func(s *site) func() {
		restore := failsProbe(loseSecret, secretCause)(s)
		restore() // pausing a transactional sink needs the secret
		c.restart(s, func() { restore = loseSecret(s) })
		return func() {
			restore()
			s.Await("the component has found its secret", func() bool {
				return !slices.ContainsFunc(s.problems(), func(p client.Problem) bool { return strings.Contains(p.Cause, secretCause) })
			})
			s.retry(func() error { return c.resume(s.client, s.t.Context()) }) // a transactional sink also stores the pause
		}
	}
}

// withWork returns an obstacle for a component whose work arrives through the log that o obstructs. It creates the work
// while the component is paused.
func withWork(c control, work func(*site) error, o obstacle) obstacle {
	return func(s *site) (remove func()) {
		c.restart(s, func() {
			s.retry(func() error { return work(s) })
			remove = o(s)
		})
		return remove
	}
}

func withBacklog(c control, o obstacle) obstacle {
	return withWork(c, func(s *site) error { return s.append(s.t.Context(), "orders", 0, eventData) }, o)
}

func sendOne(s *site) error { return s.send(s.t.Context(), "sender", 0) }

func withDueTimer(o obstacle) obstacle {
	return withWork(timerControl, sendOne, o)
}

func withPendingAction(o obstacle) obstacle {
	return withWork(subscriptionControl("@actions.target"), sendOne, o)
}

// thenWork returns an obstacle that gives the component work once o is in place.
func thenWork(o obstacle, work func(*site)) obstacle {
	return func(s *site) func() {
		remove := o(s)
		work(s)
		return remove
	}
}

// thenSeal returns an obstacle that seals a segment after o is removed. Otherwise, a failed compaction would be retried
// only after a minute.
func thenSeal(o obstacle) obstacle {
	return func(s *site) func() {
		remove := o(s)
		return func() {
			remove()
			s.fillSegments("large")
		}
	}
}

func exceedLimit(s *site) {
	s.apply("{kind: topic, name: large, keep: {bytes: 1MiB}}")
	s.fillSegments("large")
}

func supersede(s *site) {
	s.apply("{kind: topic, name: large, keep: {newest: true, after: 0s}}")
	s.fillSegments("large")
}

func erase(s *site) {
	s.retry(func() error { return s.append(s.t.Context(), "orders", 0, eventData) })
	s.background(func(ctx context.Context) {
		_, _ = s.client.Erase(ctx, "orders", []string{"0"}, client.EraseOptions{Now: true})
	})
}

// eraseOwner stores a request to erase an owner who has a stream.
func eraseOwner(s *site) {
	ctx, owner := s.t.Context(), rand.Text()
	events := []client.Event{{Type: "Noted", Data: []byte(eventData)}}
	_, err := s.client.Append(ctx, client.Append{Topic: "orders", Key: owner, Events: events})
	s.must(err)
	_, err = s.client.EraseOwner(ctx, "x", owner, client.EraseOwnerOptions{})
	s.must(err)
}

// withPendingOwner returns an obstacle that is put in place during the erasure of an owner.
func withPendingOwner(o obstacle) obstacle {
	return func(s *site) func() {
		defer erasuresHang(s)()
		eraseOwner(s)
		return o(s)
	}
}

// thenConstrain returns an obstacle that is put in place just before the backfill of a new constraint.
func thenConstrain(o obstacle) obstacle {
	return func(s *site) func() {
		s.retry(func() error { return s.send(s.t.Context(), "target", 0) })
		release := s.steps.of(job{"constraints", "recording the unique values of target"}).hang()
		s.apply("{kind: unique, name: x, topic: target, value: \"state.note + '%s'\"}", rand.Text())
		detach(s)() // the next handler has no cached state
		remove := o(s)
		release()
		<-time.After(s.threshold) // the gate's own stall must not count
		return remove
	}
}

func deleteTopic(s *site) {
	topic := "t" + strings.ToLower(rand.Text()) // a deleted topic is not recreated automatically
	s.retry(func() error { return s.append(s.t.Context(), topic, 0, eventData) })
	s.background(func(ctx context.Context) { _, _ = s.client.DeleteTopicWithEvents(ctx, topic, false) })
}

// onFollower returns an obstacle for n3, which does not lead.
func onFollower(o func(*site, *member) func()) obstacle {
	return func(s *site) func() {
		s.retry(func() error { return s.client.TransferShard(s.t.Context(), 1, "n1") })
		return o(s, s.members["n3"])
	}
}

// failSyncs breaks a member's disk. A replica does not recover from that without a restart.
func failSyncs(s *site, m *member) func() {
	repair := m.disk.syncs.refuse(syscall.EIO)
	return func() {
		m.Crash()
		repair()
		s.start(m.Name)
	}
}

// replaceNode removes n3 from the cluster. The result adds n4.
func replaceNode(s *site) func() {
	s.retry(func() error {
		if err := s.client.RemoveNode(s.t.Context(), "n3"); client.CodeOf(err) != client.CodeNotFound { // an earlier attempt succeeded
			return err
		}
		return nil
	})
	s.Crash("n3")
	return func() {
		n := s.Add("n4")
		n.Config.Cluster.Join = s.Node("n1").Config.Cluster.PeerListen
		s.configure(n)
		s.start(n.Name)
	}
}

// removeSQLiteNode removes the node that stores the file, and checks what the subscription's status and commands report.
func removeSQLiteNode(s *site) func() {
	addNode := replaceNode(s)
	s.Await("the lane is stopped with an unknown lag", func() bool {
		lanes, err := s.client.SubscriptionLanes(s.t.Context(), "x")
		return err == nil && len(lanes) == 1 && lanes[0].State == "stopped" && lanes[0].LagUnknown
	})
	if err := s.client.ReplaySubscription(s.t.Context(), "x", "", ""); client.CodeOf(err) != client.CodeConflict {
		s.t.Errorf("replaying the subscription of a removed node returned %v", err)
	}
	return func() {
		addNode()
		s.apply(subscriptionTo(sqliteSink), "n4")
	}
}
