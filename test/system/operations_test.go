package system

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/system/model"
)

// operation is something that a user does, or that happens to the cluster.
type operation struct {
	name string
	// params has the values from which each argument is chosen.
	params [][]string
	// weight is the relative frequency in random scenarios.
	weight int
	// needsPeers restricts the operation to clusters of several nodes.
	needsPeers bool
	// allowed is the precondition, if there is one.
	allowed func(*model.Model, args) bool
	// expect changes the model, if the operation has a visible effect. run then changes the cluster.
	expect func(*model.Model, args)
	run    func(*system, args)
}

// There are few values, so that operations often concern the same ones.
var (
	people     = []string{"ann", "bob"}
	emails     = []string{"a@example.com", "b@example.com", model.ImportedEmail}
	orderKeys  = []string{"o-1", "o-2"}
	reviewKeys = []string{"r-1", "r-2", "r-3"}
	streams    = []string{"customer/ann", "customer/bob", "order/o-1", "order/o-2", "review/r-1", "review/r-2", "review/r-3"}
	deadlines  = []string{"now", "later"}
	nodeNames  = []string{"n1", "n2", "n3"}
	pointAges  = numbers(0, 3) // 0 is the newest restore point
)

var operations = slices.Concat(applicationCalls, removals, changes, faults, backupOperations)

var applicationCalls = []operation{
	{
		name: "register", params: [][]string{people, emails}, weight: 6,
		expect: func(m *model.Model, a args) { m.Register(a[0], a[1]) },
		run:    func(s *system, a args) { s.register(a[0], a[1]) },
	},
	{
		name: "close", params: [][]string{people}, weight: 1,
		allowed: func(m *model.Model, a args) bool { return m.IsCustomer(a[0]) },
		expect:  func(m *model.Model, a args) { m.Close(a[0]) },
		run:     func(s *system, a args) { s.send(model.Customers, a[0], "Close", payload{}) },
	},
	{
		name: "place", params: [][]string{people, orderKeys}, weight: 6,
		expect: func(m *model.Model, a args) { m.Place(a[0], a[1]) },
		run:    func(s *system, a args) { s.place(a[0], a[1]) },
	},
	{
		name: "amend", params: [][]string{orderKeys}, weight: 4,
		allowed: hasOrder,
		expect:  func(m *model.Model, a args) { m.Continue(model.Orders, a[0], "Amended") },
		run:     func(s *system, a args) { s.send(model.Orders, a[0], "Amend", payload{Note: s.note()}) },
	},
	{
		name: "remind", params: [][]string{orderKeys}, weight: 4,
		allowed: hasOrder,
		expect: func(m *model.Model, a args) {
			m.Continue(model.Orders, a[0], "Expedited")
			m.Continue(model.Orders, a[0], "Reminded")
		},
		run: func(s *system, a args) {
			s.send(model.Orders, a[0], "Expedite", payload{Note: s.note()})
			advanceTime(reminderDelay)
			s.await("timer", s.checkEvents)
		},
	},
	{
		name: "post", params: [][]string{people, reviewKeys}, weight: 10,
		expect: func(m *model.Model, a args) { m.Post(a[0], a[1]) },
		run:    func(s *system, a args) { s.post(a[0], a[1]) },
	},
	{
		name: "edit", params: [][]string{reviewKeys}, weight: 4,
		allowed: hasReview,
		expect:  func(m *model.Model, a args) { m.Continue(model.Reviews, a[0], "Edited") },
		run:     func(s *system, a args) { s.edit(a[0]) },
	},
	{
		name: "seal", weight: 1,
		run: func(s *system, _ args) { s.sealSegments() },
	},
}

var removals = []operation{
	{
		name: "delete", params: [][]string{streams}, weight: 12,
		allowed: func(m *model.Model, a args) bool { return len(m.Events(a.topic(), a.key())) > 0 },
		expect:  func(m *model.Model, a args) { m.Delete(a.topic(), a.key()) },
		run: func(s *system, a args) {
			_, err := s.admin.DeleteStream(s.t.Context(), a.topic(), a.key(), false)
			s.must(err)
		},
	},
	{
		name: "delete-topic", params: [][]string{model.Topics}, weight: 3,
		expect: func(m *model.Model, a args) { m.DeleteTopic(a[0]) },
		run:    func(s *system, a args) { s.deleteTopic(a[0]) },
	},
	{
		name: "erase", params: [][]string{streams, deadlines}, weight: 6,
		allowed: func(m *model.Model, a args) bool { return m.WasWritten(a.topic(), a.key()) },
		expect:  func(m *model.Model, a args) { m.EraseStream(a.topic(), a.key(), a[1] == "now") },
		run: func(s *system, a args) {
			_, err := s.admin.Erase(s.t.Context(), a.topic(), []string{a.key()}, client.EraseOptions{Now: a[1] == "now"})
			s.must(err)
		},
	},
	{
		name: "erase-event", params: [][]string{reviewKeys, deadlines}, weight: 6,
		allowed: func(m *model.Model, a args) bool { return len(m.Events(model.Reviews, a[0])) > 1 },
		expect:  func(m *model.Model, a args) { m.EraseFirstEvent(a[0], a[1] == "now") },
		run: func(s *system, a args) {
			request := s.model.Requests[len(s.model.Requests)-1]
			options := client.EraseOptions{Events: []string{reviewID(request.Note)}, Now: a[1] == "now"}
			_, err := s.admin.Erase(s.t.Context(), model.Reviews, []string{a[0]}, options)
			s.must(err)
		},
	},
	{
		name: "erase-owner", params: [][]string{people, deadlines}, weight: 6,
		expect: func(m *model.Model, a args) { m.EraseOwner(a[0], a[1] == "now") },
		run:    func(s *system, a args) { s.eraseOwner(a[0], a[1] == "now") },
	},
	{
		name: "pass-deadlines", weight: 2,
		allowed: func(m *model.Model, _ args) bool { return m.HasPendingErasures() },
		expect:  func(m *model.Model, _ args) { m.PassDeadlines() },
		run:     func(*system, args) { advanceTime(idWindow + eraseEvery) },
	},
	{
		name: "expire", weight: 1,
		allowed: copiesRun,
		expect:  func(m *model.Model, _ args) { m.Expire() },
		run: func(s *system, _ args) {
			s.ageEvents()
			s.expire()
		},
	},
	{
		name: "edit-and-expire", params: [][]string{reviewKeys}, weight: 2, // only the edit remains
		allowed: func(m *model.Model, a args) bool { return copiesRun(m, a) && hasReview(m, a) },
		expect: func(m *model.Model, a args) {
			m.Continue(model.Reviews, a[0], "Edited")
			m.Expire()
		},
		run: func(s *system, a args) {
			s.ageEvents()
			s.edit(a[0])
			s.expire()
		},
	},
	{
		name: "compact", weight: 2,
		allowed: copiesRun,
		expect:  func(m *model.Model, _ args) { m.Compact() },
		run: func(s *system, _ args) {
			s.ageEvents()
			s.compact()
		},
	},
}

var changes = []operation{
	{
		name: "migrate", weight: 2,
		allowed: func(m *model.Model, _ args) bool { return !m.Config.Migrated },
		expect: func(m *model.Model, _ args) {
			m.Config.Migrated = true
			m.RebuildsViews = true
		},
		run: func(s *system, _ args) { s.migrate() },
	},
	{
		name: "change-ownership", params: [][]string{{"by", "author", "by+author", "misspelled"}}, weight: 2,
		allowed: func(m *model.Model, a args) bool { return a[0] != strings.Join(m.Config.OwnerFields, "+") },
		expect:  func(m *model.Model, a args) { m.Config.OwnerFields = strings.Split(a[0], "+") },
		run:     func(s *system, _ args) { s.applyChanges() },
	},
	{
		name: "change-view", weight: 1,
		expect: func(m *model.Model, _ args) {
			m.Config.StarWeight++
			m.RebuildsViews = true
		},
		run: func(s *system, _ args) { s.applyChanges() },
	},
	{
		name: "change-unique", weight: 1,
		expect: func(m *model.Model, _ args) { m.Config.EmailSalt++ },
		run: func(s *system, _ args) {
			s.applyChanges()
			s.awaitRecovery()
		},
	},
	{
		name: "change-access", weight: 1,
		allowed: backupRuns,
		expect:  func(m *model.Model, _ args) { m.AnalystMayQuery = !m.AnalystMayQuery },
		run:     func(s *system, _ args) { s.changeAccess() },
	},
	{
		name: "start-build", weight: 2,
		allowed: func(m *model.Model, _ args) bool { return len(m.Config.Builds) == 1 },
		expect: func(m *model.Model, _ args) {
			m.Config.Builds = []int{1, 2}
			m.RebuildsViews = true
		},
		run: func(s *system, _ args) { s.deploy() },
	},
	{
		name: "keep-build", params: [][]string{{"1", "2"}}, weight: 2,
		allowed: func(m *model.Model, _ args) bool { return len(m.Config.Builds) == 2 },
		expect:  func(m *model.Model, a args) { m.Config.Builds = []int{a.number(0)} },
		run:     func(s *system, _ args) { s.deploy() },
	},
	{
		// randomScenario adds it to two thirds of the seeds. During a rollout, Start refuses each build because of the other's view.
		name:    "adopt-start",
		allowed: func(m *model.Model, _ args) bool { return !m.Config.Started && len(m.Config.Builds) == 1 },
		expect:  func(m *model.Model, _ args) { m.Config.Started = true },
		run:     func(s *system, _ args) { s.adoptStart() },
	},
	{
		name: "rebuild-views", weight: 1,
		expect: func(m *model.Model, _ args) { m.RebuildsViews = true },
		run:    func(s *system, _ args) { s.rebuildViews() },
	},
	{
		name: "rebuild-sinks", weight: 1,
		allowed: copiesRun,
		expect:  func(m *model.Model, _ args) { m.RebuildSinks() },
		run:     func(s *system, _ args) { s.rebuildSinks() },
	},
	{
		name: "add-archive", weight: 5,
		allowed: func(m *model.Model, a args) bool { return copiesRun(m, a) && m.Copies[model.Archive] == nil },
		expect:  func(m *model.Model, _ args) { m.AddArchive() },
		run: func(s *system, _ args) {
			s.applyChanges()
			s.awaitRecovery()
		},
	},
	{
		name: "delete-source", params: [][]string{model.DerivedTopics}, weight: 3,
		allowed: func(m *model.Model, a args) bool { return m.HasSource(a[0]) },
		expect:  func(m *model.Model, a args) { m.DeleteSource(a[0]) },
		run: func(s *system, a args) {
			s.must(s.admin.DeleteResource(s.t.Context(), "source", a[0]))
			s.awaitRecovery()
		},
	},
	{
		name: "pause-copies", weight: 2,
		allowed: copiesRun,
		expect:  func(m *model.Model, _ args) { m.Lagging = true },
		run:     func(s *system, _ args) { s.pauseCopies() },
	},
	{
		name: "resume-copies", weight: 6,
		allowed: func(m *model.Model, _ args) bool { return m.Lagging },
		expect:  func(m *model.Model, _ args) { m.Lagging = false },
		run: func(s *system, _ args) {
			s.resumeCopies()
			s.awaitRecovery()
		},
	},
}

var faults = []operation{
	{
		name: "crash", weight: 3,
		expect: func(m *model.Model, _ args) { m.RebuildsViews = true },
		run:    func(s *system, _ args) { s.crash() },
	},
	{
		name: "corrupt-views", params: [][]string{corruptions}, weight: 2,
		expect: func(m *model.Model, _ args) {
			m.RebuildsViews = true
			m.CorruptedViews = true
		},
		run: func(s *system, a args) { s.corruptViews(a[0]) },
	},
	{
		name: "erase-owner-and-crash", params: [][]string{people}, weight: 1,
		expect: func(m *model.Model, a args) {
			m.EraseOwner(a[0], true)
			m.RebuildsViews = true
		},
		run: func(s *system, a args) {
			s.eraseOwner(a[0], true)
			s.failOver()
		},
	},
	{
		name: "erase-owner-without-node", params: [][]string{people, nodeNames}, weight: 3, needsPeers: true,
		expect: func(m *model.Model, a args) {
			m.EraseOwner(a[0], true)
			m.RebuildsViews = true
		},
		run: func(s *system, a args) { s.eraseOwnerWithout(a[0], a[1]) },
	},
	{
		name: "crash-node", params: [][]string{nodeNames}, weight: 4, needsPeers: true,
		expect: func(m *model.Model, _ args) { m.RebuildsViews = true },
		run:    func(s *system, a args) { s.crash(a[0]) },
	},
	{
		name: "replace-node", params: [][]string{nodeNames}, weight: 4, needsPeers: true,
		allowed: copiesRun,
		expect: func(m *model.Model, a args) {
			m.RebuildsViews = true
			if a[0] == sinkNode {
				m.RebuildSinks()
			}
		},
		run: func(s *system, a args) { s.replaceNode(a[0]) },
	},
}

var backupOperations = []operation{
	{
		name: "point", weight: 5,
		allowed: backupRuns,
		expect:  func(m *model.Model, _ args) { m.CreatePoint() },
		run:     func(s *system, _ args) { s.createPoint() },
	},
	{
		name: "restore", params: [][]string{pointAges, {"name", "time"}}, weight: 4,
		allowed: hasPoint,
		expect:  expectRestore,
		run:     func(s *system, a args) { s.restore(a[1] == "time", 0) },
	},
	{
		name: "restore-and-crash", params: [][]string{pointAges, numbers(1, 200)}, weight: 3,
		allowed: hasPoint,
		expect:  expectRestore,
		run:     func(s *system, a args) { s.restore(false, a.number(1)) },
	},
	{
		name: "pause-backup", weight: 2,
		allowed: backupRuns,
		expect:  func(m *model.Model, _ args) { m.PauseBackup() },
		run: func(s *system, _ args) {
			s.awaitBackup()
			s.must(s.admin.PauseBackup(s.t.Context(), backupName))
			s.awaitRecovery()
		},
	},
	{
		name: "resume-backup", weight: 10,
		allowed: func(m *model.Model, a args) bool { return !backupRuns(m, a) },
		expect:  func(m *model.Model, _ args) { m.Backup.PausedAt = 0 },
		run: func(s *system, _ args) {
			s.must(s.admin.ResumeBackup(s.t.Context(), backupName, false))
			s.awaitRecovery()
			s.awaitBackup()
		},
	},
	{
		name: "delete-timelines", weight: 2,
		allowed: func(m *model.Model, a args) bool { return backupRuns(m, a) && m.Backup.HasOldTimelines },
		expect:  func(m *model.Model, _ args) { m.DeleteOldTimelines() },
		run:     func(s *system, _ args) { s.deleteOldTimelines() },
	},
}

func hasOrder(m *model.Model, a args) bool   { return len(m.Events(model.Orders, a[0])) > 0 }
func hasReview(m *model.Model, a args) bool  { return len(m.Events(model.Reviews, a[0])) > 0 }
func hasPoint(m *model.Model, a args) bool   { return a.number(0) < len(m.Backup.Points) }
func copiesRun(m *model.Model, _ args) bool  { return !m.Lagging }
func backupRuns(m *model.Model, _ args) bool { return m.Backup.PausedAt == 0 }

func expectRestore(m *model.Model, a args) {
	points := m.Backup.Points
	m.Restore(points[len(points)-1-a.number(0)])
}
