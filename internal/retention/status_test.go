package retention

import (
	"slices"
	"testing"
	"time"
)

func TestLanesAreMerged(t *testing.T) {
	now := time.Now()
	mails := func(bytes int64, since time.Time) Blocker {
		return Blocker{Kind: "subscription", Name: "mails", Bytes: bytes, Since: since, Until: since.Add(time.Hour)}
	}
	other := Blocker{Kind: "topic", Name: "mails", Bytes: 1, Since: now}
	got := mergeLanes([]Blocker{mails(5, now), other, mails(3, now.Add(-time.Minute)), mails(4, now)})
	if want := []Blocker{mails(5, now.Add(-time.Minute)), other}; !slices.Equal(got, want) {
		t.Errorf("%+v", got)
	}
}
