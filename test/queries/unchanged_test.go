package queries

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// roster is the command, the event and the state of the kind team.
type roster struct {
	Members []string `json:"members"`
}

var teams = &client.Entity[roster, roster, roster]{
	Kind: "team", SnapshotEvery: 1, NewLife: true,
	Commands: client.Commands[roster]{"Change": {}}, Events: client.Events[roster]{"Changed": {0: {}}},
	Decide: func(_, c roster, _ *client.About) (client.Decision[roster], error) {
		return client.Decision[roster]{Events: []roster{c}, Delete: slices.Contains(c.Members, "disband")}, nil
	},
	Fold: func(_, e roster) roster { return e },
}

// startTeams starts a build whose views of_events and of_states get keep_unchanged by default. Each has a copy without
// it, whose name ends with _all.
func startTeams(t *testing.T) *fixture {
	const view = `{kind: view, name: %s, topic: team, history: true, %s, delete: item == 'hidden', columns: {
		amount: {value: item, type: decimal}, is_two: item == '2', half: {value: '0.5', type: real}, one: '1'}}`
	var views []client.StartOption
	for name, split := range map[string]string{"of_events": "split: data.members", "of_states": "with_state: true, split: state.members"} {
		views = append(views,
			client.WithResources(fmt.Sprintf(view, name, split)),
			client.WithResources(fmt.Sprintf(view, name+"_all", split+", keep_unchanged: false")))
	}
	f := start(t)
	options := client.Options{Addrs: []string{f.node.Addr()}, Dial: testkit.Dialer(t), Logger: slog.New(slog.DiscardHandler)}
	f.Client = must(client.Start(t.Context(), options, client.Service{Name: "teams", Kinds: []client.Kind{teams}}, views...))(t)
	t.Cleanup(func() { check(t, f.Close()) })
	return f
}

func TestListHistoryGrowsWithItsChanges(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startTeams(t)
		var members []string
		for _, size := range []int{4, 40} {
			for len(members) < size {
				members = append(members, fmt.Sprint(len(members)))
				must(teams.Send(t.Context(), f.Client, "t", roster{members}, ""))(t)
			}
			for _, view := range []string{"of_events", "of_states"} {
				f.want(fmt.Sprint(size), "select count(*) from "+view+"_history")
				f.want(fmt.Sprint(size*(size+1)/2), "select count(*) from "+view+"_all_history")
			}
		}
	})
}

func TestKeepUnchangedRequiresListHistory(t *testing.T) {
	for _, fields := range []string{"history: true", "split: data.list"} {
		_, err := resource.Read(resource.File{Text: []byte("{kind: view, name: v, topic: t, keep_unchanged: true, " + fields + "}")})
		if err == nil || !strings.Contains(err.Error(), "keep_unchanged") {
			t.Errorf("with only %s: got %v, want an error about keep_unchanged", fields, err)
		}
	}
}

// mergeVersions is the model of keep_unchanged: it joins the adjacent versions of an item that have the same values. The
// rows start with _from, _to, valid_to, valid_from, revision and recorded.
func mergeVersions(versions [][]any) (merged [][]any) {
	for _, v := range versions {
		last := len(merged) - 1
		if last >= 0 && merged[last][1] == v[0] && fmt.Sprint(merged[last][6:]) == fmt.Sprint(v[6:]) {
			copy(merged[last][1:3], v[1:3])
		} else {
			merged = append(merged, v)
		}
	}
	return merged
}

func (f *fixture) checkKeptItems(view string) {
	f.t.Helper()
	const (
		columns  = "revision, recorded, key, item_index, amount, is_two, half, one, _error"
		versions = "select _from, _to, valid_to, valid_from, " + columns + " from %s_history order by key, item_index, _from"
		rows     = "select " + columns + " from %s order by key, item_index"
	)
	f.want(format(mergeVersions(f.query(fmt.Sprintf(versions, view+"_all")).Rows)), fmt.Sprintf(versions, view))
	f.want(format(f.query(fmt.Sprintf(rows, view+"_history where valid_to is null")).Rows), fmt.Sprintf(rows, view))
}

// The views get batches of random sizes, and each rebuild gets one. An erasure can give a later event an effect.
func TestKeptItemsEqualMergedVersions(t *testing.T) {
	testkit.Slow(t, "erases events")
	for seed := range testkit.Seeds(1) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) { compareKeptItems(t, rand.New(rand.NewPCG(uint64(seed), 91))) })
		})
	}
}

func compareKeptItems(t *testing.T, random *rand.Rand) {
	f := startTeams(t)
	values := []string{"1.0", "1.00", "2", "2", "bad", "worse", "hidden"}
	lists := map[string][]string{"a": {}, "b": {}}
	edit := func(key string) {
		from := random.IntN(len(lists[key]) + 1)
		to := min(from+random.IntN(2), len(lists[key]))
		lists[key] = slices.Replace(lists[key], from, to, values[random.IntN(len(values)):][:random.IntN(2)]...)
		must(teams.Send(t.Context(), f.Client, key, roster{lists[key]}, ""))(t)
	}
	views := []string{"of_events", "of_states"}
	for step := range 16 {
		key := []string{"a", "b"}[random.IntN(2)]
		edit("a")
		for range 2 + random.IntN(4) {
			edit(key)
		}
		switch step % 8 {
		case 2, 4:
			f.query("select 1 from of_events, of_states") // the views have the event
			f.eraseRecentEvent("team", key)
		case 5:
			must(teams.Send(t.Context(), f.Client, key, roster{[]string{"2", "disband"}}, ""))(t)
		case 7:
			for _, view := range views {
				check(t, f.RebuildView(t.Context(), view))
				check(t, f.RebuildView(t.Context(), view+"_all"))
			}
			f.node.Settle()
		}
		for _, view := range views {
			f.checkKeptItems(view)
		}
	}
}

// eraseRecentEvent erases the event before a stream's newest.
func (f *fixture) eraseRecentEvent(topic, key string) {
	const recent = "select id from events where topic = ? and key = ? order by offset desc limit 1 offset 1"
	id := format(f.query(recent, topic, key).Rows)
	must(f.Erase(f.t.Context(), topic, []string{key}, client.EraseOptions{Now: true, Events: []string{id}}))(f.t)
	f.node.Settle()
}
