package ownership_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

// In these tests, the owner's stream is erased by key first, so that the search cannot read it.

func (f *fixture) eraseArticle(key string) {
	must(f.db.Erase(f.t.Context(), "article", []string{key}, client.EraseOptions{Now: true}))(f.t)
	<-time.After(10 * time.Second)
}

// eraseAnotherAndOwner erases the owner after a newer erasure, which then represents the earlier ones.
func (f *fixture) eraseAnotherAndOwner() client.OwnerErasure {
	<-time.After(10 * time.Second)
	f.put("article/z", `{"by": 18}`)
	f.eraseArticle("z")
	return f.eraseNow()
}

// consumeExcept acknowledges the events of the subscription feed, and rejects those of one stream.
func (f *fixture) consumeExcept(key string) {
	handle := func(_ context.Context, d *client.Delivery) error {
		if d.Key == key {
			return errors.New("rejected")
		}
		return nil
	}
	ended := make(chan error)
	go func() { ended <- f.db.Subscribe(f.t.Context(), "feed", handle, client.SubscribeOptions{}) }()
	f.t.Cleanup(func() { want(f.t, <-ended, nil) })
}

func TestReceiptNamesRepositoryOfEarlierErasure(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.put("article/a", `{"by": 17}`)
		f.backUpTo(t.TempDir())
		f.eraseArticle("a")
		want(t, f.db.DeleteResource(t.Context(), "backup", "offsite"), nil)
		want(t, places(f.eraseAnotherAndOwner()), "backup:offsite")
	})
}

func TestReceiptNamesSubscriptionThatSkippedEarlierErasure(t *testing.T) {
	for erasedFirst, named := range map[bool]string{true: "subscription:feed", false: ""} {
		t.Run(fmt.Sprint(erasedFirst), func(t *testing.T) {
			onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
				f.put("article/a", `{"by": 17}`)
				f.apply("{kind: subscription, name: feed, topic: article}")
				if erasedFirst {
					f.eraseArticle("a")
				}
				must(f.db.RestartSubscription(t.Context(), "feed", client.SubscriptionRestart{From: "end"}))(t)
				f.consumeExcept("")
				want(t, places(f.eraseAnotherAndOwner()), named)
			})
		})
	}
}

func TestReceiptNamesSubscriptionThatParkedEarlierErasure(t *testing.T) {
	for parked, named := range map[string]string{"a": "subscription:feed", "b": ""} {
		t.Run(parked, func(t *testing.T) {
			onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
				f.put("article/a", `{"by": 17}`)
				f.put("article/b", `{"by": 18}`)
				f.apply("{kind: subscription, name: feed, topic: article, retry: {attempts: 1, at_least: 1s}}")
				f.consumeExcept(parked)
				f.eraseArticle("a")
				want(t, places(f.eraseAnotherAndOwner()), named)
			})
		})
	}
}

func TestReceiptKeepsEarlierErasuresOfTopicThatIsNoLongerSearched(t *testing.T) {
	onArticles(t, "owners: [data.by]", func(t *testing.T, f *fixture) {
		f.put("article/a", `{"by": 17}`)
		f.backUpTo(t.TempDir())
		f.eraseArticle("a")
		f.eraseNow()
		f.apply(fmt.Sprintf(authors, "owners: [key]"))
		for range 2 {
			wantText(t, f.eraseNow().Holders, "restore point before")
		}
	})
}
