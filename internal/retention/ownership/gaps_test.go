package ownership_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const authors = "{kind: ownership, name: user, topics: [{topic: article, %s}]}"

// articleCopies derives topics from article in two steps, and delivers the last one.
const articleCopies = `
{kind: source, name: same, topic: same, events: {topic: article}}
---
{kind: source, name: rekeyed, topic: rekeyed, events: {topic: same, key: type}}
---
{kind: subscription, name: feed, topic: rekeyed}
`

// onArticles runs a test with an ownership of one topic, and a clock that lets policies take effect.
func onArticles(t *testing.T, entry string, test func(*testing.T, *fixture)) {
	testcluster.Run(t, func(t *testing.T) {
		f := &fixture{Cluster: testcluster.New(t, "n1"), t: t}
		f.Start()
		f.db = testcluster.NewClient(t, client.Options{
			Addrs: []string{f.Node("n1").Addr()}, Token: f.Node("n1").Internals().AdminToken,
		})
		f.apply(fmt.Sprintf(authors, entry))
		test(t, f)
	})
}

func (f *fixture) receipt() client.OwnerErasure {
	return must(f.db.OwnerErasure(f.t.Context(), "user", "17"))(f.t)
}

func (f *fixture) eraseNow() client.OwnerErasure {
	f.erase(client.EraseOwnerOptions{Now: true})
	return f.awaitErased()
}

func (f *fixture) deleteArticle(key string) {
	must(f.db.DeleteStream(f.t.Context(), "article", key, false))(f.t)
}

func (f *fixture) deleteArticles() {
	must(f.db.DeleteTopicWithEvents(f.t.Context(), "article", false))(f.t)
}

// keep enforces a retention policy on the existing articles, and removes it again.
func (f *fixture) keep(policy string) {
	f.put("article/sealing", `{"by": 18}`)
	must(f.db.Erase(f.t.Context(), "article", []string{"sealing"}, client.EraseOptions{Now: true}))(f.t)
	f.put("article/newest", `{"by": 18}`)
	text := fmt.Appendf(nil, "{kind: topic, name: article, keep: %s}", policy)
	_, _, err := f.db.Apply(f.t.Context(), []client.Declarations{{Text: text}}, client.Immediately())
	want(f.t, err, nil)
	<-time.After(3 * time.Minute)
	f.apply("{kind: topic, name: article}")
}

func (f *fixture) articleReceipt(key string) (receipt client.Erasure) {
	for e, err := range f.db.Erasures(f.t.Context(), "article", key) {
		receipt = must(e, err)(f.t)
	}
	return receipt
}

func codes(e client.OwnerErasure) string { return strings.Join(e.WarningCodes, " ") }

func places(e client.OwnerErasure) string {
	var all []string
	for _, h := range e.Holders {
		all = append(all, h.Kind+":"+h.Name)
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), " ")
}

func wantText(t *testing.T, got any, part string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), part) {
		t.Fatalf("got %v, want it to contain %q", got, part)
	}
}

func TestStreamsWithoutAnOwnerMatchAModel(t *testing.T) {
	for i, entry := range []string{"owners: [data.by]", "tag_prefix: 'by:'"} {
		onArticles(t, entry, func(t *testing.T, f *fixture) {
			random := rand.New(rand.NewPCG(testkit.Seed(), uint64(i)))
			owned := map[string]bool{}
			for range 150 {
				stream := fmt.Sprint("article/bystander", random.IntN(16))
				names := random.IntN(6) == 0
				owned[stream] = owned[stream] || names
				if names {
					f.put(stream, `{"by": 18}`, "by:18")
				} else {
					f.put(stream, `{"by": ""}`, "by:")
				}
				unowned := 0
				for _, has := range owned {
					if !has {
						unowned++
					}
				}
				e := f.erase(client.EraseOwnerOptions{DryRun: true})
				want(t, strings.Count(fmt.Sprint(e.Warnings), "offset "), min(unowned, 10))
				want(t, slices.Contains(e.WarningCodes, "expression_without_owner"), unowned == len(owned))
				want(t, strings.Contains(fmt.Sprint(e.Warnings), "bystander"), false)
			}
		})
	}
}

func TestMisspelledExpressionIsNamedUntilItIsCorrected(t *testing.T) {
	onArticles(t, "owners: [data.editor, data.author_id]", func(t *testing.T, f *fixture) {
		f.put("article/a", `{"editor": 18, "authorId": 17}`)
		f.apply(articleCopies)
		e := f.eraseNow()
		want(t, codes(e), "expression_without_owner")
		wantText(t, e.Warnings, "data.author_id")
		want(t, places(e), "source:rekeyed source:same subscription:feed topic:rekeyed topic:same")
		f.apply(fmt.Sprintf(authors, "owners: [data.editor, data.authorId]"))
		e = f.eraseNow()
		want(t, codes(e), "")
		want(t, places(e), "source:rekeyed source:same subscription:feed topic:rekeyed")
	})
}

func TestLookupNamesEventsWithoutAKey(t *testing.T) {
	onArticles(t, "owners: [key]", func(t *testing.T, f *fixture) {
		f.put("article/18", `{}`)
		f.deleteArticle("18")
		want(t, codes(f.eraseNow()), "")
		f.put("article", `{}`)
		want(t, codes(f.eraseNow()), "stream_without_owner")
		f.deleteArticles()
		want(t, codes(f.eraseNow()), "topic_missing events_not_searched")
	})
}

func TestSearchByTagNamesItsSample(t *testing.T) {
	onArticles(t, "tag_prefix: 'by:'", func(t *testing.T, f *fixture) {
		events := slices.Repeat([]client.Event{{Type: "Changed", Tags: []string{"by:18"}}}, 50)
		for range 20 {
			must(f.db.Append(t.Context(), client.Append{Topic: "article", Key: "a", Events: slices.Clone(events)}))(t)
		}
		want(t, places(f.eraseNow()), "")
		f.put("article/a", `{}`)
		e := f.eraseNow()
		want(t, codes(e), "")
		wantText(t, e.Holders, "sample")
	})
}

func TestRemovedEventsAreUnsearched(t *testing.T) {
	const (
		beyondTombstones = "source:rekeyed source:same subscription:feed topic:rekeyed"
		everywhere       = "source:rekeyed source:same subscription:feed topic:article topic:rekeyed topic:same"
	)
	for name, c := range map[string]struct {
		remove        func(*fixture)
		codes, places string
	}{
		"nothing":     {func(*fixture) {}, "", beyondTombstones},
		"idle policy": {func(f *fixture) { f.keep("{age: 3650d}") }, "", beyondTombstones},
		"deletion":    {func(f *fixture) { f.deleteArticle("a") }, "events_not_searched", everywhere},
		"expiry":      {func(f *fixture) { f.keep("{events: 1}") }, "events_not_searched", everywhere},
		"compaction": {
			func(f *fixture) { f.keep("{newest: true, after: 0s}") }, "stream_without_owner events_not_searched", everywhere,
		},
		"topic deletion": {(*fixture).deleteArticles, "topic_missing events_not_searched", everywhere},
		"recreated topic": {func(f *fixture) {
			f.deleteArticles()
			must(f.db.CreateTopic(f.t.Context(), "article"))(f.t)
		}, "events_not_searched", everywhere},
	} {
		t.Run(name, func(t *testing.T) {
			onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
				f.put("article/a", `{"by": 17}`)
				f.put("article/a", `{}`)
				f.apply(articleCopies)
				<-time.After(10 * time.Second)
				c.remove(f)
				want(t, codes(f.erase(client.EraseOwnerOptions{DryRun: true})), c.codes)
				want(t, places(f.eraseNow()), c.places)

				want(t, f.db.DeleteResource(t.Context(), "subscription", "feed"), nil)
				want(t, f.db.DeleteResource(t.Context(), "source", "rekeyed"), nil)
				want(t, codes(f.receipt()), c.codes)
				want(t, places(f.receipt()), c.places)
			})
		})
	}
}

func TestTrimmedEventsAreUnsearched(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.put("article/a", `{"by": 17}`)
		f.keep("{events: 1}")
		want(t, f.Host("n1").Local(1).TrimPoint().Offset > 0, true)
		f.Crash()
		f.Start()
		want(t, codes(f.eraseNow()), "events_not_searched")
	})
}

func TestDerivedTopicInheritsOnlyDeletions(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.put("order/erased", `{"by": 18}`)
		f.put("order/deleted", `{"by": 17}`)
		f.apply("{kind: source, name: article, topic: article, events: {topic: order}}")
		<-time.After(10 * time.Second)
		must(f.db.Erase(t.Context(), "order", []string{"erased"}, client.EraseOptions{Now: true}))(t)
		want(t, codes(f.erase(client.EraseOwnerOptions{DryRun: true})), "")
		must(f.db.DeleteStream(t.Context(), "order", "deleted", false))(t)
		<-time.After(10 * time.Second)
		want(t, codes(f.eraseNow()), "events_not_searched")
	})
}

func TestLaterRemovalsLeaveAReceiptUnchanged(t *testing.T) {
	for _, deletedFirst := range []bool{false, true} {
		onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
			f.put("article/a", `{"by": 17, "body": "$"}`)
			if deletedFirst {
				f.deleteArticle("a")
			}
			original := fmt.Sprint(f.eraseNow())
			eraseOther := func(now bool) func() {
				return func() { must(f.db.EraseOwner(t.Context(), "user", "18", client.EraseOwnerOptions{Now: now}))(t) }
			}
			deleteKey := func() { f.deleteArticle("a") }
			for _, remove := range []func(){deleteKey, deleteKey, eraseOther(false), eraseOther(true), f.deleteArticles} {
				f.put("article/a", `{"by": 18}`)
				f.put("article/a", `{}`)
				remove()
				want(t, fmt.Sprint(f.receipt()), original)
			}
		})
	}
}

func TestLaterDeletionDoesNotCompleteAReceipt(t *testing.T) {
	onNode(t, func(t *testing.T, f *fixture) {
		f.put("article/a", `{"by": 17, "body": "$"}`)
		f.erase(client.EraseOwnerOptions{})
		f.put("article/a", `{"by": 18}`)
		f.deleteArticle("a")
		want(t, f.receipt().State, "removed")
		want(t, totals(f.awaitErased()), "0/0 1/1 0/0 0/0")
	})
}

func TestReceiptOfAKeyOutlivesDeletions(t *testing.T) {
	onArticles(t, "owners: [key]", func(t *testing.T, f *fixture) {
		f.put("article/17", `{}`)
		f.apply("{kind: source, name: rekeyed, topic: rekeyed, events: {topic: article, key: type}}")
		f.eraseNow()
		original := fmt.Sprint(f.articleReceipt("17"))
		wantText(t, original, "rekeyed")
		f.put("article/17", `{}`)
		f.deleteArticle("17")
		want(t, fmt.Sprint(f.articleReceipt("17")), original)
		f.deleteArticles()
		want(t, fmt.Sprint(f.articleReceipt("17")), original)
	})
}

func TestDeletedSubscriptionThatWasStalledStaysNamed(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.put("article/a", `{"by": 17}`)
		f.apply("{kind: subscription, name: feed, topic: article}")
		want(t, f.db.PauseSubscription(t.Context(), "feed"), nil)
		want(t, places(f.eraseNow()), "subscription:feed")
		want(t, f.db.DeleteResource(t.Context(), "subscription", "feed"), nil)
		want(t, places(f.receipt()), "subscription:feed")
	})
}

func TestReceiptsNameBackupsThatLackTheRequest(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		const code = "request_not_backed_up"
		ctx := t.Context()
		f.apply(fmt.Sprintf("{kind: backup, name: offsite, every: 1m, to: {directory: %q}}", t.TempDir()))
		f.put("article/b", `{"by": 18}`)
		must(f.db.CreateRestorePoint(ctx, "offsite", "before"))(t)
		<-time.After(5 * time.Second)
		e := f.eraseNow()
		want(t, codes(e), "")
		wantText(t, e.Holders, "lacks this request")

		want(t, f.db.PauseBackup(ctx, "offsite"), nil)
		want(t, codes(f.eraseNow()), code)
		wantText(t, must(f.db.Erase(ctx, "article", []string{"b"}, client.EraseOptions{}))(t)[0].WarningCodes, code)
		wantText(t, f.articleReceipt("b").WarningCodes, code)

		want(t, f.db.ResumeBackup(ctx, "offsite", false), nil)
		<-time.After(3 * time.Minute)
		want(t, places(f.receipt()), "")
		want(t, f.db.PauseBackup(ctx, "offsite"), nil)
		want(t, codes(f.receipt()), "")
		want(t, len(f.articleReceipt("b").Warnings), 0)
	})
}

func TestApplyNamesADefeatedOwnership(t *testing.T) {
	const (
		expiry     = "{kind: topic, name: TOPIC, keep: {age: 30d}}"
		compaction = "{kind: topic, name: TOPIC, keep: {state: a/1}}"
		renaming   = `{kind: schema, name: TOPIC, topic: TOPIC, type: Changed, versions: {
			1: {json: {type: object}}, 2: {json: {type: object}, migrate: {set: {author: data.by, editor: '""'}, drop: [by]}}}}`
	)
	onNode(t, func(t *testing.T, f *fixture) {
		for i, c := range []struct {
			entry, other string
			warnings     int
		}{
			{"owners: [data.by]", expiry, 1},
			{"owners: [key, data.by]", compaction, 1},
			{"tag_prefix: 'by:'", compaction, 1},
			{"owners: [key]", expiry, 0},
			{"owners: [data.by]", "{kind: topic, name: TOPIC}", 0},
			{"owners: [data.by]", renaming, 1},
			{"owners: [data.by.id, data.editor]", renaming, 1},
			{"owners: [data.by, data.author]", renaming, 0},
			{"owners: [data.author]", renaming, 0},
		} {
			ownership := "{kind: ownership, name: TOPIC, topics: [{topic: TOPIC, " + c.entry + "}]}"
			for j, order := range [][]string{{ownership, c.other}, {c.other, ownership}, {ownership + "\n---\n" + c.other}} {
				name := fmt.Sprintf("t%d-%d", i, j)
				var notes []string
				for _, text := range slices.Repeat(order, 2) { // an unchanged resource adds no warning
					for _, effect := range f.apply(strings.ReplaceAll(text, "TOPIC", name)) {
						notes = append(notes, effect.Notes...)
					}
				}
				if strings.Count(fmt.Sprint(notes), "ownership "+name) != c.warnings {
					t.Errorf("applying %q returns %q, want %d warnings about the ownership", order, notes, c.warnings)
				}
			}
		}
	})
}
