package authn

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// TestRotationAgainstModel rotates, revokes and recreates a token while time passes. On another node, each secret must
// work exactly until the time that the model predicts, both for new calls and for one that was opened with it.
func TestRotationAgainstModel(t *testing.T) {
	m := &memoryStore{}
	m.allow(t, "readers", "subjects: [token:a]\nactions: [read]\ntopics: [orders]")
	other, otherClock := node(t, m)
	s, at := node(t, m, other)
	m.now = at.Now
	enforce(t, s)
	type issued struct {
		secret authz.Token
		until  time.Time
		grant  *authz.Grant
	}
	open := func(secret authz.Token) (*authz.Grant, error) {
		identity, err := other.Identify(t.Context(), authz.Credential{Bearer: secret})
		if err != nil {
			return nil, err
		}
		return other.Enforcer.Grant(identity, authz.Read, []byte("orders"))
	}
	var all []*issued // the last is the current secret
	var lifetime time.Duration
	add := func(secret authz.Token) {
		grant, err := open(secret)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all[max(0, len(all)-20):], &issued{secret, at.Now().Add(lifetime), grant})
	}
	limit := func(overlap time.Duration) {
		for _, one := range all {
			if end := at.Now().Add(overlap); end.Before(one.until) {
				one.until = end
			}
		}
	}
	random, conflicts := rand.New(rand.NewPCG(1, 2)), 0
	minutes := func(n int) time.Duration { return time.Duration(random.IntN(n)) * time.Minute }
	for step := range 1000 {
		switch n := random.IntN(30); {
		case step == 0 || n == 0:
			if _, err := s.RevokeToken(t.Context(), &gestav1.RevokeTokenRequest{Name: "a"}); (err != nil) != (step == 0) {
				t.Fatal(step, err)
			}
			limit(0)
			lifetime = time.Minute + minutes(30)
			add(create(t, s, "a", lifetime))
		case n < 15:
			q := &gestav1.RotateTokenRequest{Name: "a", Overlap: durationpb.New(minutes(15))}
			if n < 4 {
				q.Lifetime = durationpb.New(time.Minute + minutes(30))
			}
			valid := 0
			for _, one := range all {
				if one.until.After(at.Now()) && q.GetOverlap().AsDuration() > 0 {
					valid++
				}
			}
			r, err := s.RotateToken(t.Context(), q)
			if valid > 4 && errs.CodeOf(err) == errs.Conflict {
				conflicts++
				break
			}
			if err != nil || valid > 4 || (r.GetToken().GetPreviousExpires() != nil) != (valid > 0) {
				t.Fatal(step, valid, r.GetToken(), err)
			}
			if limit(q.GetOverlap().AsDuration()); q.Lifetime != nil {
				lifetime = q.GetLifetime().AsDuration()
			}
			add(authz.Token(r.GetSecret()))
		default:
			d := minutes(5)
			at.Advance(d)
			otherClock.Advance(d)
			other.tick()
		}
		for i, one := range all {
			grant, err := open(one.secret)
			if valid := one.until.After(at.Now()); (err == nil) != valid || (one.grant.Err() == nil) != valid {
				t.Fatalf("step %d, secret %d, valid until %s at %s: new call: %v; open call: %v", step, i, one.until, at.Now(), err, one.grant.Err())
			}
			if err == nil {
				grant.Release()
			}
		}
	}
	if conflicts == 0 {
		t.Error("the limit of previous secrets was never reached")
	}
}

func TestRotateToken(t *testing.T) {
	m := &memoryStore{}
	s, at := node(t, m)
	m.now = at.Now
	first := create(t, s, "a", 0)
	enforce(t, s)
	for code, requests := range map[errs.Code][]*gestav1.RotateTokenRequest{
		errs.NotFound: {{Name: "b"}},
		errs.Invalid:  {{Name: string(first)}, {Name: "a", Overlap: durationpb.New(-1)}, {Name: "a", Lifetime: durationpb.New(0)}},
	} {
		for i, q := range requests {
			if _, err := s.RotateToken(t.Context(), q); errs.CodeOf(err) != code || strings.Contains(err.Error(), string(first)) {
				t.Errorf("request %d: %v, want %s", i, err, code)
			}
		}
	}
	identity, err := s.Identify(t.Context(), authz.Credential{Bearer: first})
	if err != nil {
		t.Fatal(err)
	}
	r, err := s.RotateToken(t.Context(), &gestav1.RotateTokenRequest{Name: "a"})
	end := at.Now().Add(defaultOverlap)
	if err != nil || r.GetToken().GetExpires() != nil || !r.GetToken().GetPreviousExpires().AsTime().Equal(end) {
		t.Fatal(r.GetToken(), err)
	}
	who, err := s.WhoAmI(admin.WithCaller(t.Context(), admin.Caller{Identity: identity}), &gestav1.WhoAmIRequest{})
	if err != nil || !who.GetUntil().AsTime().Equal(end) {
		t.Errorf("with the previous secret: %v, %v", who, err)
	}
	at.Advance(defaultOverlap)
	s.tick()
	if err := s.Enforcer.Allow(identity, authz.Discover, nil); err == nil || errs.As(err).Details["reason"] != "expired" || !strings.Contains(err.Error(), "rotated") {
		t.Errorf("after the overlap: %v", err)
	}
}
