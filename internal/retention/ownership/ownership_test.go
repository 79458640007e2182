package ownership_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestPreviewAndErasure(t *testing.T) {
	onNode(t, func(t *testing.T, f *fixture) {
		f.put("user/17", `{"name": "$"}`)
		f.put("user/170", `{}`)
		f.put("article/a", `{"by": "17"}`)
		f.put("article/a", `{"body": "$"}`)
		f.put("article/b", `{"by": [17.0, 170], "body": "$"}`)
		f.put("article/c", `{"by": 170}`)
		f.put("follow/170:17", `{"user": 170, "target": 17}`)
		f.put("order/o", `{"to": "$"}`, "customer:17")
		f.put("order/p", `{}`, "customer:170", "17")
		before := f.streams()
		preview := f.erase(client.EraseOwnerOptions{DryRun: true})
		want(t, totals(preview), "1/1 2/3 1/1 1/1")
		want(t, preview.Topics[1].SharedStreams, 1)
		want(t, f.streams(), before)
		want(t, codeOf(f.db.OwnerErasure(t.Context(), "user", "17")), client.CodeNotFound)

		e := f.erase(client.EraseOwnerOptions{ID: "first"})
		want(t, e.State, "removed")
		want(t, totals(e), totals(preview))
		want(t, e.Topics[0].RevealingKeys, 0)
		want(t, e.Topics[2].RevealingKeys, 1)
		want(t, fmt.Sprint(e.Warnings), "[]")
		want(t, f.streams(), "article/c order/p user/170")
		want(t, f.fileWithSecret() != "", true)

		f.put("article/d", `{"by": "17", "body": "$"}`)
		want(t, totals(f.erase(client.EraseOwnerOptions{ID: "first"})), totals(preview))
		f.erase(client.EraseOwnerOptions{Now: true})
		want(t, f.db.DeleteResource(t.Context(), "ownership", "user"), nil)
		want(t, totals(f.awaitErased()), "1/1 3/4 1/1 1/1")
	})
}

func TestDeletedStreamsLeaveTheFiles(t *testing.T) {
	onNode(t, func(t *testing.T, f *fixture) {
		f.put("order/large", fmt.Sprintf("%q", strings.Repeat("x", 50_000))) // so that a rewrite is not worthwhile
		for _, key := range []string{"deleted", "reused"} {
			f.put("article/"+key, `{"by": "17", "body": "$"}`)
			must(f.db.DeleteStream(t.Context(), "article", key, false))(t)
		}
		f.put("article/reused", `{"by": "18"}`)
		want(t, f.erase(client.EraseOwnerOptions{}).State, "removed")
		f.awaitErased()
		want(t, f.streams(), "article/reused order/large")
	})
}

func TestEventsWithoutAKey(t *testing.T) {
	onNode(t, func(t *testing.T, f *fixture) {
		for range 3 {
			f.put("order", `"$"`, "customer:17")
		}
		want(t, f.erase(client.EraseOwnerOptions{DryRun: true}).Holders[0].Kind, "event")
		e := f.erase(client.EraseOwnerOptions{Now: true})
		want(t, fmt.Sprintln(e.State, e.MustRepeat, e.Holders[0].Kind, e.Topics[3].Events), "requested true event 2\n")
		f.put("order", `{}`)
		f.erase(client.EraseOwnerOptions{Now: true})
		want(t, totals(f.awaitErased()), "0/0 0/0 0/0 0/3")
		want(t, f.streams(), "order/")
	})
}

func TestStoredAndMigratedEventsMatch(t *testing.T) {
	onNode(t, func(t *testing.T, f *fixture) {
		f.put("article/migrated", `{"author": "17"}`)
		f.put("article/stored", `{"author": "18", "by": "17"}`)
		f.put("article/other", `{"author": "18"}`)
		f.apply(`{kind: schema, name: changed, topic: article, type: Changed, versions: {
			0: {json: {type: object}}, 1: {json: {type: object}, migrate: {set: {by: data.author}, drop: [author]}}}}`)
		f.erase(client.EraseOwnerOptions{})
		want(t, f.streams(), "article/other")
	})
}

func TestReceiptNamesWhatItMayHaveMissed(t *testing.T) {
	onNode(t, func(t *testing.T, f *fixture) {
		f.put("article/a", `{"by": {"id": "17", "name": "$"}}`)
		binary := client.Event{Type: "Changed", ContentType: "application/octet-stream", Data: []byte{0xff}}
		must(f.db.Append(t.Context(), client.Append{Topic: "follow", Key: "f", Events: []client.Event{binary}}))(t)
		f.put("order/o", `{}`, "customer:17")
		must(f.db.DeleteStream(t.Context(), "order", "o", false))(t)
		warnings := f.erase(client.EraseOwnerOptions{}).Warnings
		want(t, len(warnings), 4)
		for i, topic := range []string{"user", "article", "follow", "order"} {
			if !strings.Contains(warnings[i], "topic "+topic) || strings.Contains(warnings[i], secret) {
				t.Errorf("the warning for %s is %q", topic, warnings[i])
			}
		}
	})
}

func TestUnknownOwnersKeepTheReceiptOpen(t *testing.T) {
	onNode(t, func(t *testing.T, f *fixture) {
		f.put("article/a", `{"by": {"id": "17", "name": "$"}}`)
		f.put("follow/empty", "")
		binary := client.Event{Type: "Image", ContentType: "image/png", Data: []byte{0xff}}
		must(f.db.Append(t.Context(), client.Append{Topic: "article", Key: "image", Events: []client.Event{binary}}))(t)
		e := f.erase(client.EraseOwnerOptions{Now: true})
		want(t, fmt.Sprintln(e.State, e.MustRepeat), "requested true\n")
		f.apply(strings.Replace(users, "data.by", `'type == "Image" ? "" : data.by.id'`, 1))
		f.erase(client.EraseOwnerOptions{Now: true})
		f.awaitErased()
		want(t, f.streams(), "article/image follow/empty")
	})
}

func TestSeveralBatches(t *testing.T) {
	testkit.Slow(t, "erases more than a thousand streams")
	onNode(t, func(t *testing.T, f *fixture) {
		for i := range 1010 {
			f.put(fmt.Sprint("article/a", i), `{"by": "17"}`)
		}
		f.erase(client.EraseOwnerOptions{})
		want(t, totals(f.erase(client.EraseOwnerOptions{})), "0/0 1010/1010 0/0 0/0")
		want(t, f.streams(), "")
	})
}

func TestInvalidInput(t *testing.T) {
	onNode(t, func(t *testing.T, f *fixture) {
		const resource = "{kind: ownership, name: other, topics: [%s]}"
		for _, topics := range []string{
			"", "{topic: a}", "{topic: '@timers', owners: [key]}", "{topic: 'a*', owners: [key]}", "{topic: a, owners: ['']}",
			"{topic: a, owners: [state.by]}", "{topic: a, owners: [data.by == 1]}",
			"{topic: a, owners: [key]}, {topic: a, tag_prefix: b}",
		} {
			_, _, err := f.db.Apply(t.Context(), []client.Declarations{{Text: fmt.Appendf(nil, resource, topics)}})
			if client.CodeOf(err) != client.CodeInvalid {
				t.Errorf("%s: %v", topics, err)
			}
		}
		f.put("article/a", `{"by": "17"}`)
		notes := f.apply(fmt.Sprintf(resource, "{topic: article, owners: [data.by, data.bye]}"))[0].Notes
		if len(notes) != 1 || !strings.Contains(notes[0], "data.bye") {
			t.Errorf("the notes are %q", notes)
		}
		for names, code := range map[[2]string]client.Code{
			{"user", ""}: client.CodeInvalid, {"", "17"}: client.CodeInvalid, {"absent", "17"}: client.CodeNotFound,
			{"user", strings.Repeat("x", 100_000)}: client.CodeTooLarge,
		} {
			want(t, codeOf(f.db.EraseOwner(t.Context(), names[0], names[1], client.EraseOwnerOptions{})), code)
		}
	})
}

func TestRequesterIsAuthorizedAndRecorded(t *testing.T) {
	onNode(t, func(t *testing.T, f *fixture) {
		ctx, n := t.Context(), f.Node("n1")
		connect := func(token string) *client.Client {
			return testcluster.NewClient(t, client.Options{Addrs: []string{n.Addr()}, Token: token})
		}
		f.db = connect(n.Internals().AdminToken)
		officer := connect(must(f.db.CreateToken(ctx, "officer", 0))(t).Secret)
		const rule = "{kind: access, name: officer, subjects: [token:officer], actions: [erase], topics: [%s]}"
		f.apply(fmt.Sprintf(rule, "user, article, follow"))
		must(f.db.EnableAccessControl(ctx, 0, true))(t)
		f.put("user/18", `{}`)
		f.erase(client.EraseOwnerOptions{})
		for _, owner := range []string{"17", "18"} {
			want(t, codeOf(officer.OwnerErasure(ctx, "user", owner)), client.CodeForbidden)
			want(t, codeOf(officer.EraseOwner(ctx, "user", owner, client.EraseOwnerOptions{})), client.CodeForbidden)
			want(t, codeOf(officer.EraseOwner(ctx, "user", owner, client.EraseOwnerOptions{DryRun: true})), client.CodeForbidden)
		}
		want(t, f.streams(), "user/18")
		f.apply(fmt.Sprintf(rule, "user, article, follow, order"))
		f.apply("{kind: audit, name: main, callers: [user]}")
		want(t, must(officer.EraseOwner(ctx, "user", "18", client.EraseOwnerOptions{}))(t).Caller.Subject, "token:officer")
		tombstones := f.db.Read(ctx, client.StreamScope("user", "18"), client.ReadOptions{})
		defer tombstones.Close()
		want(t, must(tombstones.Next())(t).Caller.Subject, "token:officer")
		want(t, f.streams(), "")
	})
}

func TestAuditLogCannotBeOwned(t *testing.T) {
	onNode(t, func(t *testing.T, f *fixture) {
		f.put("user/17", `{}`)
		f.apply("{kind: audit, name: main, topic: order}")
		want(t, codeOf(f.db.EraseOwner(t.Context(), "user", "17", client.EraseOwnerOptions{})), client.CodeForbidden)
		want(t, strings.HasSuffix(f.streams(), "user/17"), true)
		want(t, codeOf(f.db.EnsureResources(t.Context(), strings.Replace(users, "name: user", "name: b", 1))), client.CodeInvalid)
	})
}

func TestHTTP(t *testing.T) {
	onNode(t, func(t *testing.T, f *fixture) {
		f.put("article/a", `{"by": "corp/ann"}`)
		url := "http://" + f.Node("n1").HTTPAddr() + "/v1/owners/user/corp%2Fann/erasure"
		web := testcluster.HTTPClient(t)
		for _, response := range []*http.Response{
			must(web.Post(url, "application/json", strings.NewReader("{}")))(t), must(web.Get(url))(t),
		} {
			body := string(must(io.ReadAll(response.Body))(t))
			want(t, response.Body.Close(), nil)
			if !strings.Contains(body, `"removed"`) {
				t.Errorf("the response is %s", body)
			}
		}
		want(t, f.streams(), "")
	})
}
