package client

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// AccessStatus says whether a cluster is closed, and whom that refuses, or would.
type AccessStatus struct {
	// Closed: what no rule allows is refused. Otherwise everybody may do everything.
	Closed bool `json:"closed"`
	// Changed is when the cluster was closed or opened last.
	Changed time.Time `json:"changed,omitzero"`
	// Refusals are the newest first. MoreRefusals is how many there were beside that nodes do not remember.
	Refusals     []Refusal `json:"refusals"`
	MoreRefusals uint64    `json:"more_refusals,omitempty"`
	Blocks       []Block   `json:"blocks"`
	// Obstacles say why the cluster cannot be closed yet, without force; when it is closed, what of its nodes is wrong.
	Obstacles []string `json:"obstacles"`
	// SilentNodes are those that did not answer.
	SilentNodes []string `json:"silent_nodes,omitempty"`
	// Warnings lists the stored rules that grant more than their topics or subscriptions suggest.
	Warnings []AccessWarning `json:"warnings,omitempty"`
}

// AccessWarning describes a rule that combines topics or subscriptions with actions that apply to the whole cluster.
type AccessWarning struct {
	Rule     string   `json:"rule"`
	Subjects []string `json:"subjects"`
	// Actions are the actions that the rule grants on the whole cluster.
	Actions []string `json:"actions"`
	Message string   `json:"message"`
	Remedy  string   `json:"remedy"`
}

// Refusal is what somebody was refused, or would have been if the cluster were closed.
type Refusal struct {
	Subject string    `json:"subject,omitempty"` // empty: nobody in particular
	Address string    `json:"address,omitempty"`
	Program string    `json:"program,omitempty"`
	Action  string    `json:"action"`
	Topic   string    `json:"topic,omitempty"`
	Reason  string    `json:"reason"`
	Last    time.Time `json:"last"`
	Count   uint64    `json:"count"`
}

// Block shuts somebody out.
type Block struct {
	Subject string    `json:"subject"`
	Time    time.Time `json:"time"`
	Actor   string    `json:"actor,omitempty"`
}

// Access says who may do what at the moment. Refusals are those since so long ago; 0: in the last day.
func (c *Client) Access(ctx context.Context, since time.Duration) (AccessStatus, error) {
	m, err := unary(ctx, c, reading, func(ctx context.Context, conn Conn) (*gestav1.GetAccessResponse, error) {
		return gestav1.NewAccessClient(conn).GetAccess(ctx, &gestav1.GetAccessRequest{Since: lasting(since)})
	})
	if err != nil {
		return AccessStatus{}, err
	}
	s := AccessStatus{
		Closed: m.GetClosed(), Changed: timeOf(m.GetChanged()), MoreRefusals: m.GetMoreRefusals(), Obstacles: m.GetObstacles(), SilentNodes: m.GetSilentNodes(),
		Refusals: make([]Refusal, len(m.GetRefusals())), Blocks: make([]Block, len(m.GetBlocks())),
	}
	for i, r := range m.GetRefusals() {
		s.Refusals[i] = Refusal{
			Subject: r.GetSubject(), Address: r.GetAddress(), Program: r.GetProgram(), Action: r.GetAction(), Topic: r.GetTopic(), Reason: r.GetReason(),
			Last: timeOf(r.GetLast()), Count: r.GetCount(),
		}
	}
	for _, w := range m.GetWarnings() {
		s.Warnings = append(s.Warnings, AccessWarning{
			Rule: w.GetRule(), Subjects: w.GetSubjects(), Actions: w.GetActions(), Message: w.GetMessage(), Remedy: w.GetRemedy(),
		})
	}
	for i, b := range m.GetBlocks() {
		s.Blocks[i] = Block{Subject: b.GetSubject(), Time: timeOf(b.GetTime()), Actor: b.GetActor()}
	}
	return s, nil
}

// lasting is a duration in a request; 0 is none.
func lasting(d time.Duration) *durationpb.Duration {
	if d == 0 {
		return nil
	}
	return durationpb.New(d)
}

// EnableAccessControl switches the cluster to enforced mode, in which requests that no rule allows are denied. It
// returns the nodes that have not confirmed the change. Unless force is set, it fails with [CodeConflict] if a recent
// caller would be locked out; the message lists the reasons. since is how far back to check, or 0 for one day.
func (c *Client) EnableAccessControl(ctx context.Context, since time.Duration, force bool) (silent []string, err error) {
	m, err := unary(ctx, c, writing, func(ctx context.Context, conn Conn) (*gestav1.CloseAccessResponse, error) {
		return gestav1.NewAccessClient(conn).CloseAccess(ctx, &gestav1.CloseAccessRequest{Since: lasting(since), Force: force})
	})
	return m.GetSilentNodes(), err
}

// DisableAccessControl switches the cluster to permissive mode. It returns the nodes that have not confirmed the change.
func (c *Client) DisableAccessControl(ctx context.Context) (silent []string, err error) {
	m, err := unary(ctx, c, writing, func(ctx context.Context, conn Conn) (*gestav1.OpenAccessResponse, error) {
		return gestav1.NewAccessClient(conn).OpenAccess(ctx, &gestav1.OpenAccessRequest{})
	})
	return m.GetSilentNodes(), err
}

// Permission says whether somebody may do something, and what decides it.
type Permission struct {
	Allowed bool   `json:"allowed"`
	By      string `json:"by"`
	// Closed: the answer holds. In an open cluster everybody may do everything.
	Closed bool `json:"closed"`
}

// CheckAccess says whether a subject may do something in a closed cluster: to a topic, a kind of entities or a subscription, or without a name to
// all. Groups are those that the subject is in.
func (c *Client) CheckAccess(ctx context.Context, subject, action, topic string, groups ...string) (Permission, error) {
	m, err := unary(ctx, c, reading, func(ctx context.Context, conn Conn) (*gestav1.CheckAccessResponse, error) {
		return gestav1.NewAccessClient(conn).CheckAccess(ctx, &gestav1.CheckAccessRequest{Subject: subject, Action: action, Topic: topic, Groups: groups})
	})
	return Permission{Allowed: m.GetAllowed(), By: m.GetBy(), Closed: m.GetClosed()}, err
}

// BlockSubject shuts somebody out at once, whatever the rules say. Silent nodes have not confirmed it.
func (c *Client) BlockSubject(ctx context.Context, subject string) (silent []string, err error) {
	m, err := unary(ctx, c, writing, func(ctx context.Context, conn Conn) (*gestav1.BlockSubjectResponse, error) {
		return gestav1.NewAccessClient(conn).BlockSubject(ctx, &gestav1.BlockSubjectRequest{Subject: subject})
	})
	return m.GetSilentNodes(), err
}

// UnblockSubject ends a block. Errors: CodeNotFound.
func (c *Client) UnblockSubject(ctx context.Context, subject string) error {
	_, err := unary(ctx, c, writing, func(ctx context.Context, conn Conn) (*gestav1.UnblockSubjectResponse, error) {
		return gestav1.NewAccessClient(conn).UnblockSubject(ctx, &gestav1.UnblockSubjectRequest{Subject: subject})
	})
	return err
}

// IssuedToken is a token of the cluster, without its secret. Rules call it token:NAME.
type IssuedToken struct {
	Name    string    `json:"name"`
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"` // zero: it holds until it is revoked
	Actor   string    `json:"actor,omitempty"`
	Rules   []string  `json:"rules"` // that name it
}

// Tokens lists the tokens of the cluster.
func (c *Client) Tokens(ctx context.Context) ([]IssuedToken, error) {
	m, err := unary(ctx, c, reading, func(ctx context.Context, conn Conn) (*gestav1.ListTokensResponse, error) {
		return gestav1.NewAccessClient(conn).ListTokens(ctx, &gestav1.ListTokensRequest{})
	})
	all := make([]IssuedToken, len(m.GetTokens()))
	for i, t := range m.GetTokens() {
		all[i] = issuedOf(t)
	}
	return all, err
}

func issuedOf(t *gestav1.AccessToken) IssuedToken {
	return IssuedToken{
		Name: t.GetName(), ID: t.GetId(), Created: timeOf(t.GetCreated()), Expires: timeOf(t.GetExpires()), Actor: t.GetActor(),
		Rules: append([]string{}, t.GetRules()...),
	}
}

// NewToken is a token that was just made. Its secret is kept nowhere else.
type NewToken struct {
	IssuedToken
	Secret string `json:"-"`
	// SilentNodes do not know it yet.
	SilentNodes []string `json:"silent_nodes,omitempty"`
}

// String leaves out the secret.
func (t NewToken) String() string { return "token " + t.Name }

// GoString leaves it out too.
func (t NewToken) GoString() string { return t.String() }

// CreateToken makes a token that holds for a lifetime, or until it is revoked when that is 0. Errors: CodeExists. When the answer is lost, the token
// may be there: revoke it, and make another.
func (c *Client) CreateToken(ctx context.Context, name string, lifetime time.Duration) (NewToken, error) {
	m, err := unary(ctx, c, writing, func(ctx context.Context, conn Conn) (*gestav1.CreateTokenResponse, error) {
		return gestav1.NewAccessClient(conn).CreateToken(ctx, &gestav1.CreateTokenRequest{Name: name, Lifetime: lasting(lifetime)})
	})
	if err != nil {
		return NewToken{}, err
	}
	return NewToken{IssuedToken: issuedOf(m.GetToken()), Secret: m.GetSecret(), SilentNodes: m.GetSilentNodes()}, nil
}

// RevokeToken ends a token, and the open calls of who has it. Silent nodes have not confirmed that; rules are those that still name it. Errors:
// CodeNotFound.
func (c *Client) RevokeToken(ctx context.Context, name string) (silent, rules []string, err error) {
	m, err := unary(ctx, c, writing, func(ctx context.Context, conn Conn) (*gestav1.RevokeTokenResponse, error) {
		return gestav1.NewAccessClient(conn).RevokeToken(ctx, &gestav1.RevokeTokenRequest{Name: name})
	})
	return m.GetSilentNodes(), m.GetRules(), err
}
