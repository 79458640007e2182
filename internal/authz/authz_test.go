package authz

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

var rules = []Rule{
	{Name: "billing", Subjects: []string{"token:billing"}, Actions: []Action{Read, Append}, Topics: []string{"invoices", "billing-*"}},
	{Name: "finance", Subjects: []string{"group:corp/finance"}, Actions: []Action{Read}, Topics: []string{"*"}},
	{Name: "mails", Subjects: []string{"token:mailer"}, Actions: []Action{Consume}, Subscriptions: []string{"mails"}},
	{Name: "metrics", Subjects: []string{"token:prometheus"}, Actions: []Action{Observe}},
	{Name: "public", Subjects: []string{Anyone}, Actions: []Action{Read}, Topics: []string{"news"}},
	{Name: "admins", Subjects: []string{"user:corp/ann", "user:corp/bob"}, Actions: []Action{Admin}},
}

func known(subject string, groups ...string) *Identity {
	return &Identity{Subject: subject, Groups: groups}
}

func TestDecide(t *testing.T) {
	p := NewPolicy(PolicySpec{Enforced: true, Rules: rules, Blocked: []string{"user:corp/bob", "group:corp/left"},
		Tokens: []IssuedToken{{ID: "1", Name: "billing", Hash: "h"}}, Issuers: []string{"issuer:corp@7"}})
	flawed := &Identity{AuthErr: errs.New(errs.Unauthenticated, "the token is not known")}
	for _, c := range []struct {
		identity *Identity
		does     Action
		target   string
		by       string // empty if denied
		code     errs.Code
	}{
		{known("token:billing"), Append, "invoices", "rule billing", ""},
		{known("token:billing"), Append, "billing-2026", "rule billing", ""},
		{known("token:billing"), Append, "billing", "", errs.Forbidden},
		{known("token:billing"), Append, "orders", "", errs.Forbidden},
		{known("token:billing"), Read, "news", "rule public", ""},
		{known("token:billing"), Read, "", "", errs.Forbidden}, // a whole shard
		{known("token:billing"), Execute, "invoices", "", errs.Forbidden},
		{known("token:billing"), Describe, "invoices", "rule billing", ""},
		{known("token:billing"), Describe, "payroll", "", errs.Forbidden},
		{known("token:billing"), UseCursors, "", "rule billing", ""},
		{known("token:billing"), Observe, "", "", errs.Forbidden},
		{known("user:corp/eve", "group:corp/finance"), Read, "", "rule finance", ""},
		{known("user:corp/eve", "group:corp/finance", "group:corp/left"), Read, "", "", errs.Forbidden},
		{known("group:corp/finance"), Read, "", "rule finance", ""},
		{known("token:mailer"), Consume, "mails", "rule mails", ""},
		{known("token:mailer"), Consume, "others", "", errs.Forbidden},
		{known("token:mailer"), UseCursors, "", "rule public", ""},
		{known("token:prometheus"), Observe, "", "rule metrics", ""},
		{known("token:prometheus"), Describe, "payroll", "rule metrics", ""},
		{known("token:prometheus"), Read, "payroll", "", errs.Forbidden},
		{known("user:corp/ann"), Append, "anything", "rule admins", ""},
		{known("user:corp/ann"), Consume, "anything", "rule admins", ""},
		{known("user:corp/bob"), Append, "anything", "", errs.Forbidden},
		{known("token:new"), Discover, "", "rule public", ""},
		{&Identity{}, Read, "news", "rule public", ""},
		{&Identity{}, Read, "orders", "", errs.Unauthenticated},
		{&Identity{}, GetIdentity, "", "allowed for all callers", ""},
		{flawed, Read, "news", "", errs.Unauthenticated},
		{&Identity{Subject: "token:billing", TokenID: "1"}, Read, "invoices", "rule billing", ""},
		{&Identity{Subject: "token:billing", TokenID: "0"}, Read, "invoices", "", errs.Unauthenticated},
		{&Identity{Subject: "user:corp/eve", Groups: []string{"group:corp/finance"}, TokenID: "issuer:corp@7"}, Read, "", "rule finance", ""},
		{&Identity{Subject: "user:corp/eve", Groups: []string{"group:corp/finance"}, TokenID: "issuer:corp@6"}, Read, "", "", errs.Unavailable},
		{&Identity{Subject: "admin.token", AuthMethod: "admin.token", Admin: true}, Admin, "", "admin.token", ""},
		{Server(), Append, "orders", "internal server identity", ""},
	} {
		for range 2 { // the second decision comes from the cache
			d := p.Decide(c.identity, c.does, []byte(c.target))
			if d.Allowed != (c.by != "") || d.Allowed && d.Reason != c.by || errs.CodeOf(d.Err(c.identity, c.does, []byte(c.target))) != c.code {
				t.Errorf("%s, %s %q: %v by %q, %v", c.identity, c.does, c.target, d.Allowed, d.Reason, d.err)
			}
		}
	}
	if got := fmt.Sprint(p.Admins()); got != "[user:corp/ann]" {
		t.Error(got)
	}
}

// A denial names the caller, the action and the topic.
func TestDenialsNameTheCaller(t *testing.T) {
	var j Enforcer
	j.Set(NewPolicy(PolicySpec{Enforced: true}))
	err := j.Allow(known("token:billing"), Append, []byte("orders"))
	for _, part := range []string{"token:billing", "append", "orders"} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("%v does not name %s", err, part)
		}
	}
}

func TestUnblockCommandQuotesTheSubject(t *testing.T) {
	const subject = "login:ann; ls"
	var j Enforcer
	j.Set(NewPolicy(PolicySpec{Enforced: true, Blocked: []string{subject}}))
	if err := j.Allow(known(subject), Append, []byte("orders")); !strings.Contains(err.Error(), "unblock '"+subject+"'") {
		t.Error(err)
	}
}

// A subject may be able to read a derived topic without being able to read its inputs.
func TestReadersOf(t *testing.T) {
	for _, c := range []struct {
		topic, want string
		from        []string
	}{
		{"news", "[anyone]", []string{"payroll"}},
		{"invoices", "[token:billing]", []string{"payroll"}},
		{"invoices", "[]", []string{"billing-2026"}},
		{"invoices", "[token:billing]", []string{"billing-2026", "pay*"}},
	} {
		if got := fmt.Sprint(ReadersOf(rules, c.topic, c.from)); got != c.want {
			t.Errorf("%s from %s: %s, want %s", c.topic, c.from, got, c.want)
		}
	}
}

func TestMatches(t *testing.T) {
	for _, c := range []struct {
		pattern, name string
		want          bool
	}{
		{"*", "", true}, {"a", "a", true}, {"a", "ab", false}, {"a*", "a", true}, {"a*", "ba", false}, {"*b", "ab", true}, {"*b", "aba", false},
		{"a*b", "ab", true}, {"a*b", "a", false}, {"a*a", "a", false}, {"a*b*c", "aXbYc", true}, {"a*b*c", "aXcYb", false}, {"a**c", "ac", true},
		{"*b*", "abc", true}, {"*b*", "ac", false}, {"a*bc", "abcbc", true},
	} {
		if Matches(c.pattern, c.name) != c.want {
			t.Errorf("%q and %q: %v", c.pattern, c.name, !c.want)
		}
	}
}

// Permissive mode denies nothing, but records the would-be denials.
func TestPermissiveModeRecordsDenials(t *testing.T) {
	var j Enforcer
	now := time.Unix(1000, 0)
	j.Tick(now)
	orders := &Identity{Addr: "10.0.0.7", Program: "orders/1.2"}
	for range 3 {
		if err := j.Allow(orders, Append, []byte("orders")); err != nil {
			t.Fatal(err)
		}
	}
	all, _ := j.Denials(now)
	if len(all) != 1 || all[0].Addr != "10.0.0.7" || all[0].Program != "orders/1.2" || all[0].Topic != "orders" || all[0].Action != "append" || all[0].Count != 3 {
		t.Fatal(all)
	}
	if all, _ := j.Denials(now.Add(time.Second)); len(all) != 0 {
		t.Error("older denials are listed", all)
	}
	j.Set(NewPolicy(PolicySpec{Rules: []Rule{{Name: "all", Subjects: []string{Anyone}, Actions: []Action{Append}, Topics: []string{"*"}}}}))
	if all, _ := j.Denials(now); len(all) != 0 {
		t.Error("a denial that the rules now allow is listed", all)
	}
	j.Tick(now.Add(25 * time.Hour))
	j.Set(NewPolicy(PolicySpec{}))
	if all, _ := j.Denials(now); len(all) != 0 {
		t.Error("yesterday's are listed", all)
	}
}

func TestDenialsAreReportedOncePerMinute(t *testing.T) {
	var j Enforcer
	now := time.Unix(1000, 0)
	refuse := func(n int) {
		for range n {
			_ = j.Allow(known("token:a"), Read, []byte("x"))
		}
	}
	for _, c := range []struct {
		after time.Duration
		more  int
		want  uint64
	}{{0, 0, 0}, {0, 5, 5}, {time.Second, 2, 0}, {time.Minute, 1, 3}, {2 * time.Minute, 0, 0}} {
		refuse(c.more)
		reports := j.Tick(now.Add(c.after))
		var got uint64
		for _, r := range reports {
			if got += r.Count; r.Reason != "no rule allows it" {
				t.Error(r)
			}
		}
		if got != c.want {
			t.Errorf("after %s: %d denials are reported, want %d", c.after, got, c.want)
		}
	}
}

// The number of tracked denials is limited, and the rest are only counted.
func TestDenialsAreBounded(t *testing.T) {
	var j Enforcer
	for i := range maxDenials + 10 {
		_ = j.Allow(known(fmt.Sprint("token:", i)), Read, []byte("x"))
	}
	if all, others := j.Denials(time.Time{}); len(all) != maxDenials || others != 10 {
		t.Error(len(all), others)
	}
	var reported uint64
	for _, r := range j.Tick(time.Unix(1000, 0)) {
		reported += r.Count
	}
	if reported != maxDenials+10 {
		t.Errorf("%d denials are reported", reported)
	}
}

// Adding rules for the listed callers frees entries for untracked ones, so that all are seen before enforcement is
// enabled.
func TestResolvedDenialsAreEvicted(t *testing.T) {
	var j Enforcer
	now := time.Unix(1000, 0)
	j.Tick(now)
	refuse := func(name string, n int) {
		for i := range n {
			_ = j.Allow(known("token:"+name), Read, fmt.Append(nil, name, i))
		}
	}
	refuse("a", maxDenials)
	refuse("b", 1)
	j.Tick(now.Add(time.Minute))
	j.Set(NewPolicy(PolicySpec{Rules: []Rule{{Name: "a", Subjects: []string{"token:a"}, Actions: []Action{Read}, Topics: []string{"*"}}}}))
	j.Tick(now.Add(2 * time.Minute))
	if all, others := j.Denials(now); len(all) != 0 || others != 1 {
		t.Error("the count of untracked denials was lost", all, others)
	}
	refuse("b", 1)
	if all, others := j.Denials(now.Add(time.Minute)); len(all) != 1 || all[0].Subject != "token:b" || others != 0 {
		t.Error("no entries were evicted", all, others)
	}
}

// Overlong names are truncated before they are recorded.
func TestLongNamesAreTruncated(t *testing.T) {
	var j Enforcer
	_ = j.Allow(known("token:a"), Read, []byte(strings.Repeat("x", 1<<20)))
	if all, _ := j.Denials(time.Time{}); len(all) != 1 || len(all[0].Topic) > 300 {
		t.Error(len(all))
	}
}

// A caller with expired credentials would be denied in enforced mode, regardless of the rules.
func TestPermissiveModeRecordsExpiredCredentials(t *testing.T) {
	var j Enforcer
	now := time.Unix(1000, 0)
	facts := PolicySpec{Rules: []Rule{{Name: "r", Subjects: []string{"token:a"}, Actions: []Action{Read}, Topics: []string{"x"}}}}
	j.Tick(now)
	j.Set(NewPolicy(facts))
	identity := &Identity{Subject: "token:a", Expires: now}
	if err := j.Allow(identity, Read, []byte("x")); err != nil {
		t.Fatal(err)
	}
	if all, _ := j.Denials(now); len(all) != 1 || all[0].Reason != reasonExpired {
		t.Error(all)
	}
	facts.Enforced = true
	j.Set(NewPolicy(facts))
	for _, topic := range []string{"x", "no rule's"} {
		if err := errs.As(j.Allow(identity, Read, []byte(topic))); err.Details["reason"] != "expired" {
			t.Error(topic, err)
		}
	}
}

// A grant is revoked whenever its permission is lost, whatever the cause.
func TestGrantRevocation(t *testing.T) {
	token := IssuedToken{ID: "1", Name: "a", Hash: "h"}
	read := []Rule{{Name: "r", Subjects: []string{"token:a"}, Actions: []Action{Read}, Topics: []string{"x"}}}
	now := time.Unix(1000, 0)
	for name, c := range map[string]struct {
		end    func(j *Enforcer)
		reason string
	}{
		"the token is revoked": {func(j *Enforcer) { j.Set(NewPolicy(PolicySpec{Enforced: true, Rules: read})) }, "revoked"},
		"the rule is removed":  {func(j *Enforcer) { j.Set(NewPolicy(PolicySpec{Enforced: true, Tokens: []IssuedToken{token}})) }, ""},
		"the caller is blocked": {func(j *Enforcer) {
			j.Set(NewPolicy(PolicySpec{Enforced: true, Rules: read, Tokens: []IssuedToken{token}, Blocked: []string{"token:a"}}))
		}, "blocked"},
		"its time is over": {func(j *Enforcer) { j.Tick(now.Add(time.Minute)) }, "expired"},
	} {
		var j Enforcer
		j.Tick(now)
		j.Set(NewPolicy(PolicySpec{Enforced: true, Rules: read, Tokens: []IssuedToken{token}}))
		identity := &Identity{Subject: "token:a", TokenID: "1", Expires: now.Add(time.Minute)}
		g, err := j.Grant(identity, Read, []byte("x"))
		if err != nil {
			t.Fatal(err)
		}
		j.Tick(now.Add(time.Second))
		if g.Err() != nil {
			t.Fatalf("%s: the grant was revoked too early: %v", name, g.Err())
		}
		c.end(&j)
		select {
		case <-g.Revoked():
		default:
			t.Fatalf("%s: the grant was not revoked", name)
		}
		if err := errs.As(g.Err()); err.Details["reason"] != c.reason {
			t.Errorf("%s: %v", name, err)
		}
		if err := j.Allow(identity, Read, []byte("x")); err == nil {
			t.Errorf("%s: the next call is allowed", name)
		}
		g.Release()
	}
}

// After its issuer is modified, a caller must authenticate again, which is not recorded as a denial.
func TestModifiedIssuerRequiresReauthentication(t *testing.T) {
	var j Enforcer
	identity := &Identity{Subject: "user:corp/ann", TokenID: "issuer:corp@1"}
	for _, closed := range []bool{false, true} {
		j.Set(NewPolicy(PolicySpec{Enforced: closed, Issuers: []string{"issuer:corp@2"}}))
		if err := j.Allow(identity, Read, []byte("x")); closed != (errs.CodeOf(err) == errs.Unavailable) {
			t.Error(closed, err)
		}
	}
	j.Set(NewPolicy(PolicySpec{}))
	for _, code := range []errs.Code{errs.Unavailable, errs.Unauthenticated} {
		if err := j.Allow(&Identity{AuthErr: errs.New(code, "the keys are missing")}, Read, []byte("x")); err != nil {
			t.Error(code, err)
		}
		if all, _ := j.Denials(time.Time{}); (len(all) != 0) != (code == errs.Unauthenticated) {
			t.Error(code, all)
		}
	}
}

func TestEnforcementRevokesGrants(t *testing.T) {
	var j Enforcer
	g, err := j.Grant(nil, Read, []byte("x"))
	if err != nil {
		t.Fatal(err)
	}
	kept, _ := j.Grant(Server(), Read, nil)
	j.Set(NewPolicy(PolicySpec{Enforced: true}))
	if errs.CodeOf(g.Err()) != errs.Unauthenticated || kept.Err() != nil {
		t.Error(g.Err(), kept.Err())
	}
	if _, err := j.Grant(nil, Read, []byte("x")); errs.CodeOf(err) != errs.Unauthenticated || len(j.grants) != 1 {
		t.Error(err, len(j.grants))
	}
	if (&Grant{}).Err() != nil {
		t.Error("the zero Grant ends")
	}
}

func TestTokensAreNotPrinted(t *testing.T) {
	const secret = "gesta_secret"
	var out strings.Builder
	c := Credential{Bearer: secret}
	fmt.Fprintf(&out, "%v %+v %#v %s %q", c, c, c, c.Bearer, c.Bearer)
	fmt.Fprint(&out, errors.New(c.Bearer.String()))
	slog.New(slog.NewJSONHandler(&out, nil)).Info("x", "token", c.Bearer, "all", c)
	if strings.Contains(out.String(), secret) {
		t.Error(out.String())
	}
}

// Decisions are cached, so a hundred rules add no measurable cost to an append.
func TestDecisionsAreCached(t *testing.T) {
	var many []Rule
	for i := range 100 {
		many = append(many, Rule{Name: fmt.Sprint(i), Subjects: []string{"token:a"}, Actions: []Action{Append}, Topics: []string{fmt.Sprint("t", i)}})
	}
	var j Enforcer
	j.Set(NewPolicy(PolicySpec{Enforced: true, Rules: many}))
	identity, topic := known("token:a"), []byte("t99")
	if n := testing.AllocsPerRun(100, func() {
		if err := j.Allow(identity, Append, topic); err != nil {
			t.Fatal(err)
		}
	}); n != 0 {
		t.Errorf("%v allocations for a cached decision", n)
	}
}

func BenchmarkAllow(b *testing.B) {
	var j Enforcer
	j.Set(NewPolicy(PolicySpec{Enforced: true, Rules: rules}))
	identity, topic := known("token:billing"), []byte("billing-2026")
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			_ = j.Allow(identity, Append, topic)
		}
	})
}
