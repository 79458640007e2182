package audit

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/admin/audit"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestOperationsAreRecorded(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		_, ann := start(t)
		ctx := t.Context()
		ann.put("plain", "1")
		must(ann.Erase(ctx, "plain", []string{"1"}, client.EraseOptions{DryRun: true}))(t)
		must(ann.Erase(ctx, "plain", []string{"1"}, client.EraseOptions{}))(t)
		must(ann.Tokens(ctx))(t)
		_ = ann.DeleteResource(ctx, "view", "missing")
		noError(t, ann.DeleteResource(ctx, "audit", "main"))
		must(ann.CreateTopic(ctx, "unrecorded"))(t)
		ann.put("account", "1")
		ann.wantCallers("account", "1", "")
		ann.apply(auditResource)
		ann.wantRecords("true",
			"token:ann Completed Resources.ApplyResources audit/main",
			"token:ann Requested Erasures.Erase plain",
			"token:ann Completed Erasures.Erase plain",
			"token:ann Requested Resources.DeleteResource view/missing",
			"token:ann Failed Resources.DeleteResource view/missing not_found",
			"token:ann Requested Resources.DeleteResource audit/main",
			"token:ann Completed Resources.DeleteResource audit/main",
			"token:ann Completed Resources.ApplyResources audit/main")
		ann.wantRecords("data.request.keys == ['1'] && revision == 2 && data.address != ''", "token:ann Completed Erasures.Erase plain")
	})
}

func TestRecordsHaveNoSecrets(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		_, ann := start(t)
		created := must(ann.CreateToken(t.Context(), "app", 0))(t)
		rotated := must(ann.RotateToken(t.Context(), "app", 0, 0))(t)
		_, _, _ = ann.RevokeToken(t.Context(), rotated.Secret)
		_, _ = ann.BlockSubject(t.Context(), "token:"+created.Secret)
		ann.apply(`{kind: subscription, name: s, topic: plain, where: "data.pin == 'hunter2'"}`)
		ann.apply(`{kind: subscription, name: s, topic: plain, where: "data.pin != 'hunter2'"}`)
		_, _ = ann.tryApply("{kind: topic, name: t, partitions: hunter2}")
		records := ann.read(client.TopicScope("audit"), client.ReadOptions{})
		if len(records) != 15 {
			t.Errorf("%d records, want 15", len(records))
		}
		for _, e := range records {
			for _, secret := range []string{created.Secret, rotated.Secret, ann.token, "hunter2"} {
				if strings.Contains(string(e.Data), secret) {
					t.Errorf("a record contains a secret: %s", e.Data)
				}
			}
		}
	})
}

func TestLogCannotBeAltered(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		_, ann := start(t)
		ctx := t.Context()
		// Neither a new name nor the topic's own settings may interrupt the log.
		ann.apply("{kind: audit, name: a, was: main, topic: audit}",
			"{kind: schema, name: s, topic: audit, type: Requested, versions: {0: {json: {type: string}}}}")
		first := ann.read(client.TopicScope("audit"), client.ReadOptions{})[1]
		forger := stepKind("audit")
		ann.serve(forger)
		for name, code := range map[string]client.Code{
			"append":        codeOf(ann.Commit(ctx, []client.Append{change("plain", "1"), change("audit", "1")})),
			"command":       codeOf(forger.Send(ctx, ann.Client, "1", step{}, "")),
			"transaction":   codeOf(ann.Transact(ctx, client.Transaction{Commands: []client.Command{must(forger.Command("2", step{}))(t)}})),
			"delete entity": codeOf(ann.DeleteEntity(ctx, client.Deletion{Kind: "audit", Key: first.Key})),
			"delete stream": codeOf(ann.DeleteStream(ctx, "audit", first.Key, false)),
			"erase event":   codeOf(ann.Erase(ctx, "audit", []string{first.Key}, client.EraseOptions{Events: []string{first.ID}})),
			"delete topic":  codeOf(ann.DeleteTopicWithEvents(ctx, "audit", false)),
		} {
			if code != client.CodeForbidden {
				t.Errorf("%s: code %q", name, code)
			}
		}
		ann.apply("{kind: topic, name: audit, writers: handler}", "{kind: unique, name: u, topic: audit, value: state.name}")
		noError(t, ann.DeleteResource(ctx, "unique", "u"))
		noError(t, ann.DeleteResource(ctx, "audit", "a"))
		must(ann.DeleteTopicWithEvents(ctx, "audit", false))(t)
	})
}

func TestInvalidResources(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		_, ann := start(t)
		ann.put("plain", "1")
		for text, want := range map[string]client.Code{
			"{kind: audit, name: main}":                                                client.CodeInvalid,
			"{kind: audit, name: main, callers: ['@outbox']}":                          client.CodeInvalid,
			"{kind: audit, name: main, topic: 'a*'}":                                   client.CodeInvalid,
			"{kind: audit, name: main, topic: plain}":                                  client.CodeConflict,
			"{kind: audit, name: second, callers: [plain]}":                            client.CodeConflict,
			"{kind: source, name: s, topic: audit, events: {topic: plain}}":            client.CodeConflict,
			"{kind: topic, name: shop-k, kafka: {brokers: ['127.0.0.1:1'], topic: k}}": client.CodeConflict,
		} {
			if _, err := ann.tryApply(text); client.CodeOf(err) != want {
				t.Errorf("%s: %v, want %s", text, err, want)
			}
		}
	})
}

func TestDenialsAreSummarized(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n, ann := start(t)
		eve := connect(t, n, must(ann.CreateToken(t.Context(), "eve", 0))(t).Secret)
		must(ann.EnableAccessControl(t.Context(), 0, true))(t)
		for range 20 {
			if err := eve.DeleteResource(t.Context(), "audit", "main"); client.CodeOf(err) != client.CodeForbidden {
				t.Fatal(err)
			}
		}
		ann.wantRecords("caller.subject == 'token:eve'", "token:eve Denied admin")
		must(ann.DisableAccessControl(t.Context()))(t)
		ann.wantRecords("data.operation == 'Access.OpenAccess'", "token:ann Requested Access.OpenAccess", "token:ann Completed Access.OpenAccess")
	})
}

func TestCrashBetweenRecords(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n, _ := start(t)
		op := audit.Operation{Name: "Crash", Describe: func() (string, audit.Fields) { return "node", nil }}
		noError(t, n.Gateway().Audit().Run(t.Context(), admin.Caller{Local: true}, op, func() (audit.Fields, error) {
			n.Crash()
			return nil, nil
		}))
		n.Start()
		u := connect(t, n, "")
		u.wantRecords("data.operation == 'Crash'", "server Requested Crash node")
		u.put("account", "1")
		u.wantCallers("account", "1", "anonymous")
	})
}

func TestUnavailableLog(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		ctx := t.Context()
		c := startCluster(t)
		must(c.Client().AddShard(ctx, 1))(t)
		holder := c.Leader(2)
		n := others(c, holder)[0]
		u := connect(t, n, "")
		must(u.CreateToken(ctx, "stolen", 0))(t)
		u.apply(auditResource, "{kind: topic, name: audit, shards: [2]}")
		c.Crash(holder)

		resources := gestav1.NewResourcesClient(n.Gateway().AdminConn(admin.Caller{Local: true}))
		_, err := resources.DeleteResource(ctx, &gestav1.DeleteResourceRequest{Kind: "audit", Name: "main"})
		if errs.CodeOf(err) != errs.Unavailable || errs.As(err).Details["reason"] != "audit" {
			t.Errorf("deleting the audit resource: %v", err)
		}
		must(u.Resource(ctx, "audit", "main"))(t)
		hasGap := func() bool {
			return slices.ContainsFunc(must(u.Problems(ctx))(t), func(p client.Problem) bool { return p.Code == "audit_gap" })
		}
		if hasGap() {
			t.Error("a refused operation counts as a gap")
		}
		_, _, err = u.RevokeToken(ctx, "stolen")
		noError(t, err)
		noError(t, u.TransferShard(ctx, 1, n.Name))
		c.Await("the gap is reported", hasGap)
		if log := n.Log(); !strings.Contains(log, "Access.RevokeToken") || !strings.Contains(log, "Cluster.Transfer") {
			t.Error("the node's log lacks the records")
		}
	})
}

func TestNodeThatMissedTheResource(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		c := startCluster(t)
		c.Stop("n3")
		notes := fmt.Sprint(connect(t, c.Node("n1"), "").apply(auditResource)[0].Notes)
		if !strings.Contains(notes, "n3") || strings.Contains(notes, "n2") {
			t.Errorf("notes: %s", notes)
		}
		c.Launch("n3")
		u := connect(t, c.Node("n3"), "")
		must(u.CreateTopic(t.Context(), "late"))(t)
		u.wantRecords("data.target == 'late'", "anonymous Requested Topics.CreateTopic late", "anonymous Completed Topics.CreateTopic late")
	})
}

// fillingDisk reports little free space while full is set.
type fillingDisk struct {
	vfs.FS
	full *atomic.Bool
}

func (d fillingDisk) Free(dir string) (uint64, error) {
	if d.full.Load() {
		return 32 << 20, nil
	}
	return d.FS.Free(dir)
}

func TestFullDisksCanBeCleared(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		var full atomic.Bool
		c := testcluster.New(t, "n1", "n2", "n3")
		for _, n := range c.Nodes() {
			n.WrapFS = func(fsys vfs.FS) vfs.FS { return fillingDisk{fsys, &full} }
		}
		c.Start()
		connect(t, c.Node("n1"), "").apply(auditResource)
		full.Store(true)
		db := c.Client()
		c.Await("appends are refused", func() bool {
			return codeOf(db.Append(t.Context(), change("big", "1"))) == client.CodeNoSpace
		})
		c.Settle()
		u := connect(t, others(c, c.Leader(1))[0], "")
		u.apply("{kind: topic, name: big, keep: {age: 1d}}")
		u.wantRecords("data.target == 'topic/big' && revision == 2", "anonymous Completed Resources.ApplyResources topic/big")
	})
}
