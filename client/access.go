package client

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// AccessStatus reports the cluster's access control mode and the requests that it denied or would deny.
type AccessStatus struct {
	// Closed is true in enforced mode, which denies requests that no rule allows. Permissive mode allows all requests.
	Closed bool `json:"closed"`
	// Changed is the time of the last mode change.
	Changed time.Time `json:"changed,omitzero"`
	// Refusals lists denied requests, newest first. MoreRefusals counts further denials that the nodes did not retain.
	Refusals     []Refusal `json:"refusals"`
	MoreRefusals uint64    `json:"more_refusals,omitempty"`
	Blocks       []Block   `json:"blocks"`
	// Obstacles lists the reasons why access control cannot be enabled without force. In enforced mode, it lists
	// problems with the nodes.
	Obstacles []string `json:"obstacles"`
	// SilentNodes lists the nodes that did not respond.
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

// Refusal describes a request that was denied, or that would have been denied in enforced mode.
type Refusal struct {
	Subject string    `json:"subject,omitempty"` // empty for an anonymous caller
	Address string    `json:"address,omitempty"`
	Program string    `json:"program,omitempty"`
	Action  string    `json:"action"`
	Topic   string    `json:"topic,omitempty"`
	Reason  string    `json:"reason"`
	Last    time.Time `json:"last"`
	Count   uint64    `json:"count"`
}

// Block denies all requests of a subject.
type Block struct {
	Subject string    `json:"subject"`
	Time    time.Time `json:"time"`
	Actor   string    `json:"actor,omitempty"`
}

// Access returns the access control status. It includes the denials within the period since, or within the last day if
// since is 0.
func (c *Client) Access(ctx context.Context, since time.Duration) (AccessStatus, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.GetAccessResponse, error) {
		return gestav1.NewAccessClient(conn).GetAccess(ctx, &gestav1.GetAccessRequest{Since: durationProto(since)})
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

// durationProto converts d for use in a request. It returns nil for 0.
func durationProto(d time.Duration) *durationpb.Duration {
	if d == 0 {
		return nil
	}
	return durationpb.New(d)
}

// EnableAccessControl switches the cluster to enforced mode, in which requests that no rule allows are denied. It
// returns the nodes that have not confirmed the change. Unless force is set, it fails with [CodeConflict] if a recent
// caller would be locked out; the message lists the reasons. since is how far back to check, or 0 for one day.
func (c *Client) EnableAccessControl(ctx context.Context, since time.Duration, force bool) (silent []string, err error) {
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.CloseAccessResponse, error) {
		return gestav1.NewAccessClient(conn).CloseAccess(ctx, &gestav1.CloseAccessRequest{Since: durationProto(since), Force: force})
	})
	return m.GetSilentNodes(), err
}

// DisableAccessControl switches the cluster to permissive mode. It returns the nodes that have not confirmed the
// change.
func (c *Client) DisableAccessControl(ctx context.Context) (silent []string, err error) {
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.OpenAccessResponse, error) {
		return gestav1.NewAccessClient(conn).OpenAccess(ctx, &gestav1.OpenAccessRequest{})
	})
	return m.GetSilentNodes(), err
}

// Permission is the result of an access check, with the reason for the decision.
type Permission struct {
	Allowed bool   `json:"allowed"`
	By      string `json:"by"`
	// Closed is true in enforced mode, where the result applies. Permissive mode allows all requests.
	Closed bool `json:"closed"`
}

// CheckAccess reports whether subject, as a member of groups, may perform action in enforced mode. topic names a topic,
// an entity kind or a subscription; if it is empty, the check covers all of them.
func (c *Client) CheckAccess(ctx context.Context, subject, action, topic string, groups ...string) (Permission, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.CheckAccessResponse, error) {
		return gestav1.NewAccessClient(conn).CheckAccess(ctx, &gestav1.CheckAccessRequest{Subject: subject, Action: action, Topic: topic, Groups: groups})
	})
	return Permission{Allowed: m.GetAllowed(), By: m.GetBy(), Closed: m.GetClosed()}, err
}

// BlockSubject immediately denies all requests of a subject, regardless of the rules. It returns the nodes that have
// not confirmed the change.
func (c *Client) BlockSubject(ctx context.Context, subject string) (silent []string, err error) {
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.BlockSubjectResponse, error) {
		return gestav1.NewAccessClient(conn).BlockSubject(ctx, &gestav1.BlockSubjectRequest{Subject: subject})
	})
	return m.GetSilentNodes(), err
}

// UnblockSubject removes a block. Errors: CodeNotFound.
func (c *Client) UnblockSubject(ctx context.Context, subject string) error {
	_, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.UnblockSubjectResponse, error) {
		return gestav1.NewAccessClient(conn).UnblockSubject(ctx, &gestav1.UnblockSubjectRequest{Subject: subject})
	})
	return err
}

// IssuedToken describes a token that the cluster issued, without its secret. Rules refer to it as token:NAME.
type IssuedToken struct {
	Name    string    `json:"name"`
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"` // zero if valid until revoked
	Actor   string    `json:"actor,omitempty"`
	Rules   []string  `json:"rules"` // rules that refer to the token
	// Rotated is the time of the last rotation. PreviousExpires is set while a secret from before it is still valid.
	Rotated         time.Time `json:"rotated,omitzero"`
	PreviousExpires time.Time `json:"previous_expires,omitzero"`
}

// Tokens lists the tokens of the cluster.
func (c *Client) Tokens(ctx context.Context) ([]IssuedToken, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListTokensResponse, error) {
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
		Rules: append([]string{}, t.GetRules()...), Rotated: timeOf(t.GetRotated()), PreviousExpires: timeOf(t.GetPreviousExpires()),
	}
}

// NewToken is a newly created or rotated token. Its secret is not stored anywhere else.
type NewToken struct {
	IssuedToken
	Secret string `json:"-"`
	// SilentNodes lists the nodes that have not confirmed the token yet.
	SilentNodes []string `json:"silent_nodes,omitempty"`
}

// String returns the token's name and omits the secret.
func (t NewToken) String() string { return "token " + t.Name }

// GoString is like String, so that %#v does not print the secret.
func (t NewToken) GoString() string { return t.String() }

// CreateToken creates a token that is valid for lifetime, or until it is revoked if lifetime is 0. If the response is
// lost, the token may exist; revoke it and create another. Errors: CodeExists.
func (c *Client) CreateToken(ctx context.Context, name string, lifetime time.Duration) (NewToken, error) {
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.CreateTokenResponse, error) {
		return gestav1.NewAccessClient(conn).CreateToken(ctx, &gestav1.CreateTokenRequest{Name: name, Lifetime: durationProto(lifetime)})
	})
	if err != nil {
		return NewToken{}, err
	}
	return NewToken{IssuedToken: issuedOf(m.GetToken()), Secret: m.GetSecret(), SilentNodes: m.GetSilentNodes()}, nil
}

// RotateToken replaces a token's secret. The token keeps its name, permissions and cursors. Earlier secrets remain valid
// for at most overlap, and not at all if it is 0. The new secret is valid for lifetime, or for as long as the previous
// one was if lifetime is 0. If the response is lost, rotate the token again.
//
// Errors: CodeNotFound; CodeConflict if too many earlier secrets are still valid; CodeUnsupported until all nodes are
// upgraded.
func (c *Client) RotateToken(ctx context.Context, name string, overlap, lifetime time.Duration) (NewToken, error) {
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.RotateTokenResponse, error) {
		return gestav1.NewAccessClient(conn).RotateToken(ctx, &gestav1.RotateTokenRequest{Name: name, Overlap: durationpb.New(overlap), Lifetime: durationProto(lifetime)})
	})
	if err != nil {
		return NewToken{}, err
	}
	return NewToken{IssuedToken: issuedOf(m.GetToken()), Secret: m.GetSecret(), SilentNodes: m.GetSilentNodes()}, nil
}

// RevokeToken revokes a token and terminates the open calls that use it. It returns the nodes that have not confirmed
// the change and the rules that still refer to the token. Errors: CodeNotFound.
func (c *Client) RevokeToken(ctx context.Context, name string) (silent, rules []string, err error) {
	m, err := unary(ctx, c, writeCall, func(ctx context.Context, conn Conn) (*gestav1.RevokeTokenResponse, error) {
		return gestav1.NewAccessClient(conn).RevokeToken(ctx, &gestav1.RevokeTokenRequest{Name: name})
	})
	return m.GetSilentNodes(), m.GetRules(), err
}
