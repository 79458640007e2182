package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/resource"
)

type tokensCmd struct {
	Create tokensCreateCmd `cmd:"" name:"create" help:"Create a token and print it. The token cannot be retrieved later."`
	List   tokensListCmd   `cmd:"" name:"list" help:"List tokens and the access rules that reference them."`
	Revoke tokensRevokeCmd `cmd:"" name:"revoke" help:"Revoke a token and terminate its active requests."`
}

type tokensCreateCmd struct {
	remote  `embed:""`
	Expires string `name:"expires" placeholder:"DURATION" help:"Token lifetime, for example 90d or 12h (default: valid until revoked)."`
	Name    string `arg:"" name:"name" help:"Token name. Access rules refer to it as token:NAME."`
}

// Help returns the detailed help for gesta tokens create.
func (tokensCreateCmd) Help() string {
	return `Only the token is written to standard output, so you can redirect it to a file or a secret store:

    (umask 077; gesta tokens create billing --expires 90d > billing.token)

When access control is enabled, this token has the permissions that access rules grant to token:billing. Run "gesta schema access" for
the rule format.`
}

type tokensListCmd struct {
	remote `embed:""`
	output `embed:""`
}

type tokensRevokeCmd struct {
	remote `embed:""`
	Name   string `arg:"" name:"name" help:"Token name."`
}

func (c *tokensCreateCmd) Run(a *app) error {
	var lifetime resource.Duration
	if c.Expires != "" {
		var err error
		if lifetime, err = resource.ParseDuration(c.Expires); err != nil || lifetime == 0 {
			return invalidFlag("expires", "is %.40q; it must be a duration such as 90d or 12h", c.Expires)
		}
	}
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	made, err := server.CreateToken(a.ctx, c.Name, time.Duration(lifetime))
	if err != nil {
		return err
	}
	a.noteUnresponsive(made.SilentNodes, "have not received the token yet")
	if len(made.Rules) > 0 {
		a.note("existing access rules reference this token: %s", strings.Join(made.Rules, ", "))
	}
	_, err = fmt.Fprintln(a.Out, made.Secret)
	return err
}

// noteUnresponsive lists the nodes that did not confirm a change.
func (a *app) noteUnresponsive(nodes []string, what string) {
	if len(nodes) > 0 {
		a.note("these nodes did not respond: %s; they %s", strings.Join(nodes, ", "), what)
	}
}

func (c *tokensListCmd) Run(a *app) error {
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	all, err := server.Tokens(a.ctx)
	if err != nil {
		return err
	}
	l := newListing(a, c.output, 0, "tokens", column{title: "token", min: 12}, column{title: "created"}, column{title: "expires"}, column{title: "by"}, column{title: "rules"})
	for _, t := range all {
		if more, err := l.add(t, t.Name, timeText(t.Created), expiry(t), t.Actor, strings.Join(t.Rules, ", ")); !more || err != nil {
			return err
		}
	}
	return l.end("", "no tokens found; create one with \"gesta tokens create NAME\"")
}

// expiry formats a token's expiration time.
func expiry(t client.IssuedToken) string {
	if t.Expires.IsZero() {
		return "never"
	}
	return timeText(t.Expires)
}

func (c *tokensRevokeCmd) Run(a *app) error {
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	silent, rules, err := server.RevokeToken(a.ctx, c.Name)
	if err != nil {
		return err
	}
	a.note("revoked token %s", c.Name)
	a.noteUnresponsive(silent, "may accept the token until they receive the update")
	if len(rules) > 0 {
		a.note("these access rules still reference the token and would apply to a new token with the same name: %s", strings.Join(rules, ", "))
	}
	return nil
}
