package ownership_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

// awaitSources lets the derived topics catch up, in virtual time.
func awaitSources() { <-time.After(10 * time.Second) }

func TestDeletionInAnInputStaysUnsearched(t *testing.T) {
	for name, hide := range map[string]func(*fixture){
		"replaced record": func(f *fixture) {
			f.put("order/a", `{"by": 18}`)
			awaitSources()
			must(f.db.EraseOwner(f.t.Context(), "user", "18", client.EraseOwnerOptions{Now: true}))(f.t)
		},
		"deleted source": func(f *fixture) { want(f.t, f.db.DeleteResource(f.t.Context(), "source", "article"), nil) },
	} {
		t.Run(name, func(t *testing.T) {
			onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
				f.put("order/a", `{"by": 17}`)
				f.apply("{kind: source, name: article, topic: article, events: {topic: order}}")
				awaitSources()
				must(f.db.DeleteStream(t.Context(), "order", "a", false))(t)
				awaitSources()
				hide(f)
				want(t, codes(f.eraseNow()), "events_not_searched")
			})
		})
	}
}

func TestCopiesOfAnErasedEventAreNamed(t *testing.T) {
	for key, warnings := range map[string]string{"a": "events_not_searched", "": ""} {
		onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
			hers := client.Event{ID: "hers", Type: "Changed", Data: []byte(`{"by": 17}`)}
			must(f.db.Append(t.Context(), client.Append{Topic: "article", Key: key, Events: []client.Event{hers}}))(t)
			f.put("article/"+key, `{"by": 18}`)
			f.apply(articleCopies)
			awaitSources()
			must(f.db.Erase(t.Context(), "article", []string{key}, client.EraseOptions{Events: []string{hers.ID}}))(t)
			e := f.eraseNow()
			want(t, codes(e), warnings)
			wantText(t, places(e), "topic:same")
			wantText(t, f.articleReceipt(key).Holders, "feed")
		})
	}
}

func TestReceiptOfAKeyNamesIndirectCopies(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.put("article/a", `{"by": 17}`)
		f.apply(articleCopies)
		awaitSources()
		f.eraseNow()
		got := places(client.OwnerErasure{Holders: f.articleReceipt("a").Holders})
		want(t, got, "source:rekeyed source:same subscription:feed topic:rekeyed")
	})
}

func TestDeletingAnUnrelatedInputLeavesAReceiptUnchanged(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.put("article/a", `{"by": 17}`)
		f.put("article/b", `{"by": 17}`)
		f.put("order/b", `{}`)
		f.apply("{kind: source, name: other, topic: other, events: {topic: order}}")
		awaitSources()
		f.eraseNow()
		want(t, f.db.DeleteResource(t.Context(), "source", "other"), nil)
		must(f.db.DeleteTopicWithEvents(t.Context(), "order", false))(t)
		want(t, places(f.receipt()), "")
	})
}

func TestOnlyAnErasureReopensTheReceiptOfACopy(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.put("order/a", `{}`)
		f.apply("{kind: source, name: between, topic: between, events: {topic: order}}")
		f.apply("{kind: source, name: article, topic: article, events: {topic: between}}")
		awaitSources()
		must(f.db.Erase(t.Context(), "order", []string{"a"}, client.EraseOptions{Now: true}))(t)
		f.Await("the copy is erased", func() bool { return f.articleReceipt("a").State == "erased" })
		original := fmt.Sprint(f.articleReceipt("a"))
		for range 2 {
			f.put("order/a", `{}`)
			awaitSources()
			must(f.db.DeleteStream(t.Context(), "order", "a", false))(t)
			awaitSources()
			want(t, fmt.Sprint(f.articleReceipt("a")), original)
		}
		must(f.db.Erase(t.Context(), "order", []string{"a"}, client.EraseOptions{}))(t)
		want(t, f.articleReceipt("a").State, "removed")
	})
}

// removeInput appends an event to the stream "a" of a topic, and then deletes the stream or erases it immediately.
func (f *fixture) removeInput(topic string, erase bool) {
	f.put(topic+"/a", `{"by": 18}`)
	awaitSources()
	if erase {
		must(f.db.Erase(f.t.Context(), topic, []string{"a"}, client.EraseOptions{Now: true}))(f.t)
	} else {
		must(f.db.DeleteStream(f.t.Context(), topic, "a", false))(f.t)
	}
	awaitSources()
}

const mergedArticles = "{kind: source, name: article, topic: article, events: {topic: 'in-*'}}"

func TestCopyKeepsADirectDeletion(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.put("in-1/a", `{"by": 17}`)
		f.apply(mergedArticles)
		awaitSources()
		f.deleteArticle("a")
		f.removeInput("in-1", true)
		want(t, codes(f.eraseNow()), "events_not_searched")
	})
}

func TestOnlyPropagatedDeletionsAreUnsearched(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.apply(mergedArticles)
		f.removeInput("in-1", true)
		want(t, f.db.DeleteResource(t.Context(), "source", "article"), nil)
		want(t, codes(f.eraseNow()), "")
	})
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.apply(mergedArticles)
		f.removeInput("in-1", false)
		f.removeInput("in-2", true)
		must(f.db.DeleteTopicWithEvents(t.Context(), "in-1", false))(t)
		want(t, codes(f.eraseNow()), "events_not_searched")
	})
}

func TestDeletionsInAnyInputLeaveTheReceiptOfACopy(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.apply(mergedArticles)
		f.removeInput("in-1", true)
		f.removeInput("in-2", true)
		f.Await("the copy is erased", func() bool { return f.articleReceipt("a").State == "erased" })
		original := fmt.Sprint(f.articleReceipt("a"))
		for _, input := range []string{"in-1", "in-2", "in-3"} {
			f.removeInput(input, false)
			want(t, fmt.Sprint(f.articleReceipt("a")), original)
		}
		f.put("in-1/a", `{}`)
		awaitSources()
		f.deleteArticle("a")
		f.keep("{newest: true, after: 0s}") // also compacts the earlier records
		want(t, f.db.DeleteResource(t.Context(), "source", "article"), nil)
		want(t, fmt.Sprint(f.articleReceipt("a")), original)
	})
}

func TestReceiptsNameCopiesThatHaveLostTheirSource(t *testing.T) {
	for name, deleted := range map[string][]string{"direct": {"first"}, "indirect": {"second"}, "both": {"first", "second"}} {
		t.Run(name, func(t *testing.T) {
			onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
				f.put("article/a", `{"by": 17}`)
				f.apply("{kind: source, name: first, topic: first, events: {topic: article}}")
				f.apply("{kind: source, name: second, topic: second, events: {topic: first}}")
				awaitSources()
				want(t, f.db.PauseSource(t.Context(), deleted[0], false), nil)
				awaitSources()
				must(f.db.Erase(t.Context(), "article", []string{"a"}, client.EraseOptions{Now: true}))(t)
				for _, source := range deleted {
					want(t, f.db.DeleteResource(t.Context(), "source", source), nil)
				}
				for _, topic := range deleted {
					wantText(t, places(client.OwnerErasure{Holders: f.articleReceipt("a").Holders}), "topic:"+topic)
				}
				wantText(t, places(f.eraseNow()), "topic:"+deleted[0])
			})
		})
	}
}

func TestReceiptNamesALaterCopyOfALaggingCopy(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.put("article/a", `{"by": 17}`)
		f.apply("{kind: source, name: first, topic: first, events: {topic: article}}")
		awaitSources()
		want(t, f.db.PauseSource(t.Context(), "first", false), nil)
		awaitSources()
		f.eraseNow()
		f.apply("{kind: source, name: second, topic: second, events: {topic: first}}")
		awaitSources()
		want(t, f.db.DeleteResource(t.Context(), "source", "second"), nil)
		awaitSources()
		want(t, f.db.ResumeSource(t.Context(), "first", false), nil)
		awaitSources()
		wantText(t, places(client.OwnerErasure{Holders: f.articleReceipt("a").Holders}), "topic:second")
		wantText(t, places(f.awaitErased()), "topic:second")
	})
}
