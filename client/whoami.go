package client

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Self is the client's identity as seen by a server.
type Self struct {
	// Subject is the name by which rules refer to the client, such as token:billing. It is empty for an anonymous
	// client.
	Subject string   `json:"subject"`
	Groups  []string `json:"groups,omitempty"`
	// By is the authentication method. Until is when the credentials expire, or zero if they do not.
	By    string    `json:"by,omitempty"`
	Until time.Time `json:"until,omitzero"`
	// Rules lists the rules that match the client, and Actions the actions that it may perform on at least one
	// resource.
	Rules   []string `json:"rules"`
	Actions []string `json:"actions"`
	// Closed is true in enforced mode, which denies requests that no rule allows. Permissive mode allows all requests.
	Closed bool `json:"closed"`
	// Problem explains why the client's credentials are invalid. It is empty if there is no problem.
	Problem string `json:"problem,omitempty"`
}

// WhoAmI returns the client's identity and permissions.
func (c *Client) WhoAmI(ctx context.Context) (Self, error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.WhoAmIResponse, error) {
		return gestav1.NewAccessClient(conn).WhoAmI(ctx, &gestav1.WhoAmIRequest{})
	})
	if err != nil {
		return Self{}, err
	}
	return Self{
		Subject: m.GetSubject(), Groups: m.GetGroups(), By: m.GetBy(), Until: timeOf(m.GetUntil()), Rules: append([]string{}, m.GetRules()...),
		Actions: append([]string{}, m.GetActions()...), Closed: m.GetClosed(), Problem: m.GetProblem(),
	}, nil
}
