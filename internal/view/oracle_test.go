package view_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/view"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// oracle applies random operations to a cluster, and compares its views with a fold of the retained events.
type oracle struct {
	*cluster
	random *rand.Rand
	// version is the number of the views' definition. It is added to the column n, and selects the indexes.
	version  int
	retained map[string]int // the events that retain has seen disappear, by topic
	erased   map[[2]string][]string
}

// The topic plain is partitioned over a replicated shard and one with a single replica. The others have retention policies.
var oracleTopics = []string{"plain", "expiring", "compacted"}

type payload struct {
	Note  *string `json:"note,omitempty"`
	N     any     `json:"n,omitempty"`
	Items *[]int  `json:"items,omitempty"`
	Gone  bool    `json:"gone,omitempty"`
	Skip  bool    `json:"skip"`
	Pad   string  `json:"pad"`
}

func TestViewsEqualFoldOfRetainedEvents(t *testing.T) {
	for seed := range testkit.Seeds(2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			withCluster(t, 3, func(t *testing.T, c *cluster) {
				o := &oracle{cluster: c, random: rand.New(rand.NewPCG(uint64(seed), 52)), retained: map[string]int{}, erased: map[[2]string][]string{}}
				o.run()
			})
		})
	}
}

// The live view gets batches of random sizes, and each rebuild gets one. Each erasure can give a later event an effect, which
// the next erasure must then undo.
func TestRulesEqualFoldAcrossBatchesAndErasures(t *testing.T) {
	for seed := range testkit.Seeds(2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			withCluster(t, 1, func(t *testing.T, c *cluster) {
				o := &oracle{cluster: c, random: rand.New(rand.NewPCG(uint64(seed), 70)), erased: map[[2]string][]string{}}
				o.runRules()
			})
		})
	}
}

func (o *oracle) runRules() {
	o.apply("{kind: view, name: plain_ruled, topic: plain, " + fmt.Sprintf(oracleRules, 0) + "}")
	check := func() {
		o.t.Helper()
		want := o.fold("plain", o.read("plain"))["plain_ruled"]
		o.members[0].want("plain_ruled", "select key, revision, note, n, _error is not null from plain_ruled order by key", want...)
	}
	for range 12 {
		for range 1 + o.random.IntN(8) {
			o.putRandom("plain", fmt.Sprint("k", o.random.IntN(3)))
		}
		check()
	}
	for range 12 {
		key := fmt.Sprint("k", o.random.IntN(3))
		events := o.eventsOf("plain", key)
		if len(events) < 2 {
			continue
		}
		// The event that provides the row's note is the one whose erasure activates another.
		notes, _, err := o.members[0].query(o.t.Context(), view.Request{Views: []string{"plain_ruled"}},
			"select note from plain_ruled where note is not null and key = '"+key+"'")
		o.must(err)
		i := slices.IndexFunc(events[:len(events)-1], func(e client.Recorded) bool {
			return len(notes) > 0 && strings.Contains(string(e.Data), notes[0])
		})
		if i < 0 {
			i = o.random.IntN(len(events) - 1)
		}
		o.must(o.eraseNow("plain", key, events[i].ID))
		o.noteErased(events[i])
		check()
	}
	o.checkErasures()
	o.rebuild("plain_ruled")
	o.awaitReady()
	check()
}

func (o *oracle) run() {
	backups := o.t.TempDir()
	_, err := o.db.AddShard(o.t.Context(), 1)
	o.must(err)
	o.awaitLeaders()
	first := o.members[0]
	admin := testcluster.NewClient(o.t, client.Options{Addrs: []string{first.Addr()}, Token: first.Internals().AdminToken})
	_, _, err = admin.Apply(o.t.Context(), []client.Declarations{{Text: fmt.Appendf(nil, "{kind: backup, name: b, to: {directory: %q}}", backups)}})
	o.must(err)
	o.apply("{kind: topic, name: plain, shards: [1, 2]}")
	o.serve(accounts(3, 0, 1))
	o.redefine()
	operations := []func(){o.erase, o.erase, o.eraseEvent, o.eraseEvent, o.deleteStream, o.retain, o.retain, o.redefine, o.restart, o.restart}
	for round := range 2 {
		for _, i := range o.random.Perm(len(operations)) {
			o.write(12)
			operations[i]()
			o.check(o.members[o.random.IntN(len(o.members))])
		}
		if round == 0 {
			_, err = o.db.CreateRestorePoint(o.t.Context(), "b", "middle")
			o.must(err)
		}
		o.checkErasures()
	}
	o.Await("retention has removed events from both topics", func() bool {
		done := o.retained["expiring"] > 0 && o.retained["compacted"] > 0
		if !done {
			o.write(12)
			o.retain()
		}
		return done
	})
	for _, m := range o.members {
		o.check(m)
	}
	o.restore(backups)
}

// oracleRules depend on the order and the effect of earlier events; see foldRules.
const oracleRules = `columns: {note: {type: text}, n: {type: integer, initial: %d}}, rules: [
	{types: [Set], where: data.gone, delete: true},
	{types: [Set], where: "!data.skip", create: true, set: {n: "row.n + (has(data.n) ? data.n : 1)"}},
	{types: [Set, Other], where: "row.note == null", set: {note: data.note}}]`

// foldRules returns the rows of a stream after an event, under oracleRules.
func (o *oracle) foldRules(rows []modelRow, e *client.Recorded, p *payload) []modelRow {
	exists := len(rows) > 0
	r := modelRow{n: o.version}
	if exists {
		r = rows[0]
	}
	r.revision = e.Revision
	switch {
	case e.Type == "Set" && p.Gone && exists:
		return nil
	case e.Type == "Set" && !p.Skip:
		amount, isNumber := p.N.(float64)
		if p.N == nil {
			amount = 1
		}
		if r.failed == 0 && (isNumber || p.N == nil) {
			r.n = r.n.(int) + int(amount)
		} else {
			r.n = nil
			r.failed = 1
		}
	case !exists || r.note != nil:
		return rows
	case p.Note != nil:
		r.note = *p.Note
	}
	return []modelRow{r}
}

// redefine changes the expressions of all views, or only their indexes.
func (o *oracle) redefine() {
	o.version += o.random.IntN(2)
	var all []string
	add := func(name, topic, fields string) {
		indexes := []string{"", ", indexes: [[note], [n, key]]", ", search: [note]"}[o.random.IntN(3)]
		all = append(all, fmt.Sprintf("{kind: view, name: %s, topic: %s, %s%s}", name, topic, fields, indexes))
	}
	for _, topic := range oracleTopics {
		common := `types: [Set], where: "!data.skip", delete: data.gone, `
		n := fmt.Sprintf(`columns: {note: data.note, n: {value: "data.n + %d.0", type: integer}}`, o.version)
		add(topic+"_rows", topic, common+n)
		add(topic+"_log", topic, common+"per_event: true, "+n)
		add(topic+"_items", topic, common+fmt.Sprintf(`split: data.items, columns: {note: data.note, n: "index + int(item) + %d"}`, o.version))
		add(topic+"_ruled", topic, fmt.Sprintf(oracleRules, o.version))
	}
	add("account_rows", "account", fmt.Sprintf(`with_state: true, delete: state.sum < 0, columns: {note: state.notes, n: "int(state.sum) + %d"}`, o.version))
	o.apply(strings.Join(all, "\n---\n"))
	o.write(6)
	o.awaitReady()
}

func (o *oracle) stream() (topic, key string) {
	return append(oracleTopics[:3:3], "account")[o.random.IntN(4)], fmt.Sprint("k", o.random.IntN(5))
}

func (o *oracle) write(commits int) {
	for range commits {
		topic, key := o.stream()
		if topic == "account" {
			o.deposit(key, o.random.Int64N(20)-8, o.note())
		} else {
			o.putRandom(topic, key)
		}
	}
}

func (o *oracle) note() string { return fmt.Sprintf("z%016x", o.random.Uint64()) }

// putRandom appends one commit.
func (o *oracle) putRandom(topic, key string) {
	var payloads []string
	for range 1 + o.random.IntN(3) {
		p := payload{Gone: o.random.IntN(10) == 0, Skip: o.random.IntN(8) == 0, Pad: strings.Repeat(" ", 2000)}
		if text := o.note(); o.random.IntN(3) > 0 {
			p.Note = &text
		}
		p.N = []any{nil, "bad", o.random.IntN(100), o.random.IntN(100)}[o.random.IntN(4)]
		if items := o.random.Perm(o.random.IntN(4)); o.random.IntN(2) == 0 {
			p.Items = &items
		}
		data, _ := json.Marshal(p)
		payloads = append(payloads, string(data))
	}
	o.put(topic, key, []string{"Set", "Set", "Set", "Other"}[o.random.IntN(4)], payloads...)
}

func (o *oracle) read(topic string) (all []client.Recorded) {
	for e, err := range o.db.Read(o.t.Context(), client.TopicScope(topic), client.ReadOptions{}).All() {
		if code := client.CodeOf(err); code == client.CodeNotFound {
			return nil
		} else if code == client.CodeTrimmed {
			return o.read(topic)
		}
		o.must(err)
		all = append(all, *e)
	}
	slices.SortStableFunc(all, func(a, b client.Recorded) int { return strings.Compare(a.Key, b.Key) })
	return all
}

// eventsOf returns the retained events of a stream.
func (o *oracle) eventsOf(topic, key string) []client.Recorded {
	return slices.DeleteFunc(o.read(topic), func(e client.Recorded) bool { return e.Key != key })
}

// noteErased records that the notes of events must leave the files.
func (o *oracle) noteErased(events ...client.Recorded) {
	for _, e := range events {
		var p payload
		if json.Unmarshal(e.Data, &p) == nil && p.Note != nil {
			stream := [2]string{e.Topic, e.Key}
			o.erased[stream] = append(o.erased[stream], (*p.Note)[4:]) // the full-text index stores a term without its shared prefix
		}
	}
}

func (o *oracle) erase() {
	topic, key := o.stream()
	if events := o.eventsOf(topic, key); len(events) > 0 {
		o.must(o.eraseNow(topic, key))
		o.noteErased(events...)
	}
}

// eraseEvent erases an event, which may be a tombstone. The erasure is refused if the event is still needed.
func (o *oracle) eraseEvent() {
	topic, key := oracleTopics[o.random.IntN(2)], fmt.Sprint("k", o.random.IntN(5))
	if events := o.eventsOf(topic, key); len(events) > 1 {
		e := events[max(len(events)-2-o.random.IntN(3), 0)]
		switch err := o.eraseNow(topic, key, e.ID); {
		case client.CodeOf(err) == client.CodeConflict:
		case client.CodeOf(err) == client.CodeNotFound && topic == "expiring": // retention has removed it from the files meanwhile
			if slices.ContainsFunc(o.eventsOf(topic, key), func(r client.Recorded) bool { return r.ID == e.ID }) {
				o.t.Fatalf("the event is still readable: %v", err)
			}
		default:
			o.must(err)
			o.noteErased(e)
		}
	}
}

func (o *oracle) deleteStream() {
	topic, key := o.stream()
	var err error
	if topic == "account" {
		_, err = o.db.DeleteEntity(o.t.Context(), client.Deletion{Kind: topic, Key: key})
	} else if _, erased := o.erased[[2]string{topic, key}]; !erased { // a deletion would replace the receipt
		_, err = o.db.DeleteStream(o.t.Context(), topic, key, false)
	}
	if code := client.CodeOf(err); code != client.CodeNotFound && code != client.CodeGone {
		o.must(err)
	}
}

func (o *oracle) retain() {
	before := map[string]int{"expiring": len(o.read("expiring")), "compacted": len(o.read("compacted"))}
	o.apply(fmt.Sprintf("{kind: topic, name: expiring, keep: {events: %d}}\n---\n{kind: topic, name: compacted, keep: {newest: true, after: 0s}}",
		5+o.random.IntN(10)), client.Immediately())
	o.skipped.Add(int64(time.Hour))
	wait(time.Duration(5000+o.random.IntN(2000)) * time.Millisecond)
	for topic, events := range before {
		o.retained[topic] += events - len(o.read(topic))
	}
}

// restart crashes a node, and lets it miss some operations unless that would make a shard unavailable. It may lose its views.
func (o *oracle) restart() {
	m := o.members[o.random.IntN(len(o.members))]
	needed := m.Host().Local(2) != nil
	m.Crash()
	if !needed {
		o.awaitLeaders()
		o.write(6)
		o.erase()
		o.eraseEvent()
		o.retain()
	}
	if o.random.IntN(3) == 0 {
		o.must(os.RemoveAll(m.viewsDir()))
	}
	m.Start()
	o.awaitLeaders()
	o.awaitReady()
}

// restore restores an earlier state, and gives the new node the views of the later one.
func (o *oracle) restore(backups string) {
	o.Crash()
	repo, err := repository.Open(o.t.Context(), repository.Options{Store: objects.NewDirectory(vfs.OS(), backups)})
	o.must(err)
	o.Cluster = testcluster.New(o.t)
	m := o.newMember(o.Add("n1"))
	target, err := restore.ParseTarget("middle")
	o.must(err)
	plan, err := restore.Prepare(o.t.Context(), repo, restore.Request{
		Target: target, FS: vfs.OS(), Dir: m.Config.Data, Recovery: datadir.Recovery{AllowReachableNodes: true}, AcceptShardLag: true, EraseBlockedStreams: true,
	})
	o.must(err)
	_, err = plan.Run(o.t.Context(), nil)
	o.must(err)
	o.must(os.CopyFS(m.viewsDir(), os.DirFS(o.members[0].viewsDir())))
	m.Start()
	o.members = []*member{m}
	o.db = m.Client()
	o.awaitLeaders()
	o.serve(accounts(3, 0, 1))
	r, _ := m.Host().Meta().Resource("view", "account_rows")
	spec, err := r.View()
	o.must(err)
	_, err = fmt.Sscanf(string(spec.Columns["n"].Value), "int(state.sum) + %d", &o.version)
	o.must(err)
	o.awaitReady()
	o.check(m)
	o.write(12)
	o.check(m)
}

func (o *oracle) checkErasures() {
	for _, stream := range slices.SortedFunc(maps.Keys(o.erased), func(a, b [2]string) int { return slices.Compare(a[:], b[:]) }) {
		o.Await(fmt.Sprint("the erasure is complete in ", stream), func() bool {
			o.skipped.Add(int64(10 * time.Minute)) // the pause between two rewrites of the log's files can be an hour
			return o.erasureState(stream[0], stream[1]) == "erased"
		})
		for _, m := range o.members {
			if found := m.filesContain(o.erased[stream]...); found != nil {
				o.t.Fatalf("the views' files on %s contain %q from %s", m.Name, found, stream)
			}
		}
	}
	clear(o.erased)
}

// check compares a node's views with the model. It repeats a comparison only if retention changed the log during it.
func (o *oracle) check(m *member) {
	o.t.Helper()
	ctx, cancel := context.WithTimeout(o.t.Context(), testkit.Timeout)
	defer cancel()
	for _, topic := range append(oracleTopics[:3:3], "account") {
		for checked := false; !checked; {
			events := o.read(topic)
			got, want := map[string][]string{}, o.fold(topic, events)
			for name := range want {
				sql := "select key, revision, note, n, _error is not null from " + name + " order by key, revision, rowid"
				if t := m.store.Catalog().Tables[name]; t != nil && len(t.Search) > 0 { // through the full-text index
					sql = fmt.Sprintf(`select s.key, revision, s.note, n, _error is not null from %[1]s v full join %[1]s_search s on s.rowid = v.rowid
						where s.note is null or s.rowid in (select rowid from %[1]s_search(search_terms(s.note))) order by 1, 2, v.rowid`, name)
				}
				o.Await("the shards are available", func() bool {
					rows, _, err := m.query(ctx, view.Request{Views: []string{name}}, sql)
					if got[name] = rows; ctx.Err() != nil || errs.CodeOf(err) != errs.NoLeader && errs.CodeOf(err) != errs.Unavailable { // a client would retry
						o.must(err)
					}
					return err == nil
				})
			}
			checked = len(o.read(topic)) == len(events)
			for name := range want {
				if checked && !slices.Equal(got[name], want[name]) {
					o.t.Fatalf("view %s on %s:\n got %q\nwant %q", name, m.Name, got[name], want[name])
				}
				if checked && len(events)%4 == 0 { // a wrong count persists, so a sample finds it
					o.checkRowCount(m, name)
				}
			}
		}
	}
}

// checkRowCount compares the rows of a view with the number in its status. Retention may change both meanwhile.
func (o *oracle) checkRowCount(m *member, name string) {
	o.Await("the status has the number of rows in "+name, func() bool {
		rows, _, _ := m.query(o.t.Context(), view.Request{Views: []string{name}, Stale: true}, "select 1 from "+name)
		all, _, _ := o.db.Views(o.t.Context(), name)
		return slices.ContainsFunc(all, func(s client.ViewStatus) bool { return s.Node == m.Name && s.Rows == uint64(len(rows)) })
	})
}

type modelRow struct {
	revision uint64
	note, n  any
	failed   int
}

// fold returns the rows of a topic's views.
func (o *oracle) fold(topic string, events []client.Recorded) map[string][]string {
	rows, log, items := map[string][]modelRow{}, map[string][]modelRow{}, map[string][]modelRow{}
	ruled := map[string][]modelRow{}
	states := map[string]account{}
	for _, e := range events {
		if e.Type == event.Tombstone {
			rows[e.Key], log[e.Key], items[e.Key], states[e.Key] = nil, nil, nil, account{}
			ruled[e.Key] = nil
			continue
		}
		if topic == "account" {
			var d deposited
			o.must(json.Unmarshal(e.Data, &d))
			s := accounts(0, 0, 1).Fold(states[e.Key], d)
			notes, _ := json.Marshal(s.Notes)
			if states[e.Key], rows[e.Key] = s, nil; s.Sum >= 0 {
				rows[e.Key] = []modelRow{{e.Revision, string(notes), s.Sum + int64(o.version), 0}}
			}
			continue
		}
		var p payload
		o.must(json.Unmarshal(e.Data, &p))
		ruled[e.Key] = o.foldRules(ruled[e.Key], &e, &p)
		if e.Type != "Set" || p.Skip {
			continue
		}
		if p.Gone {
			rows[e.Key], items[e.Key] = nil, nil
			continue
		}
		update := func(r modelRow) modelRow {
			if r.revision = e.Revision; p.Note != nil {
				r.note = *p.Note
			}
			if n, ok := p.N.(float64); ok {
				r.n, r.failed = int(n)+o.version, 0
			} else if p.N != nil {
				r.n, r.failed = nil, 1
			}
			return r
		}
		rows[e.Key] = []modelRow{update(append(rows[e.Key], modelRow{})[0])}
		log[e.Key] = append(log[e.Key], update(modelRow{}))
		if p.Items != nil {
			items[e.Key] = nil
			for i, item := range *p.Items {
				items[e.Key] = append(items[e.Key], modelRow{e.Revision, update(modelRow{}).note, i + item + o.version, 0})
			}
		}
	}
	format := func(streams map[string][]modelRow) (all []string) {
		for _, key := range slices.Sorted(maps.Keys(streams)) {
			for _, r := range streams[key] {
				all = append(all, fmt.Sprintf("%s|%d|%v|%v|%d", key, r.revision, r.note, r.n, r.failed))
			}
		}
		return all
	}
	if topic == "account" {
		return map[string][]string{"account_rows": format(rows)}
	}
	return map[string][]string{
		topic + "_rows": format(rows), topic + "_log": format(log), topic + "_items": format(items), topic + "_ruled": format(ruled),
	}
}
