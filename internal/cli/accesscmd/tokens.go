package accesscmd

import (
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/resource"
)

// TokensCmd is "gesta tokens".
type TokensCmd struct {
	Create tokensCreateCmd `cmd:"" name:"create" help:"Create a token and print it. The token cannot be retrieved later."`
	List   tokensListCmd   `cmd:"" name:"list" help:"List tokens and the access rules that reference them."`
	Revoke tokensRevokeCmd `cmd:"" name:"revoke" help:"Revoke a token and terminate its active requests."`
}

type tokensCreateCmd struct {
	command.Remote `embed:""`
	Expires        string `name:"expires" placeholder:"DURATION" help:"Token lifetime, for example 90d or 12h (default: valid until revoked)."`
	Name           string `arg:"" name:"name" help:"Token name. Access rules refer to it as token:NAME."`
}

// Help returns the detailed help for gesta tokens create.
func (tokensCreateCmd) Help() string {
	return `Only the token is written to standard output, so you can redirect it to a file or a secret store:

    (umask 077; gesta tokens create billing --expires 90d > billing.token)

When access control is enabled, this token has the permissions that access rules grant to token:billing. Run "gesta schema access" for
the rule format.`
}

type tokensListCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
}

type tokensRevokeCmd struct {
	command.Remote `embed:""`
	Name           string `arg:"" name:"name" help:"Token name."`
}

func (c *tokensCreateCmd) Run(a *command.App) error {
	var lifetime resource.Duration
	if c.Expires != "" {
		var err error
		if lifetime, err = resource.ParseDuration(c.Expires); err != nil || lifetime == 0 {
			return invalidFlag("expires", "is %.40q; it must be a duration such as 90d or 12h", c.Expires)
		}
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	made, err := server.CreateToken(a.Ctx, c.Name, time.Duration(lifetime))
	if err != nil {
		return err
	}
	noteUnresponsive(a, made.SilentNodes, "have not received the token yet")
	if len(made.Rules) > 0 {
		a.Note("existing access rules reference this token: %s", strings.Join(made.Rules, ", "))
	}
	_, err = fmt.Fprintln(a.Out, made.Secret)
	return err
}

// noteUnresponsive lists the nodes that did not confirm a change.
func noteUnresponsive(a *command.App, nodes []string, what string) {
	if len(nodes) > 0 {
		a.Note("these nodes did not respond: %s; they %s", strings.Join(nodes, ", "), what)
	}
}

func (c *tokensListCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	all, err := server.Tokens(a.Ctx)
	if err != nil {
		return err
	}
	l := command.NewListing(a, c.OutputFlag, 0, "tokens", display.Column{Title: "token", Min: 12}, display.Column{Title: "created"}, display.Column{Title: "expires"}, display.Column{Title: "by"}, display.Column{Title: "rules"})
	for _, t := range all {
		if more, err := l.Add(t, t.Name, display.TimeText(t.Created), expiry(t), t.Actor, strings.Join(t.Rules, ", ")); !more || err != nil {
			return err
		}
	}
	return l.End("", "no tokens found; create one with \"gesta tokens create NAME\"")
}

// expiry formats a token's expiration time.
func expiry(t client.IssuedToken) string {
	if t.Expires.IsZero() {
		return "never"
	}
	return display.TimeText(t.Expires)
}

func (c *tokensRevokeCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	silent, rules, err := server.RevokeToken(a.Ctx, c.Name)
	if err != nil {
		return err
	}
	a.Note("revoked token %s", c.Name)
	noteUnresponsive(a, silent, "may accept the token until they receive the update")
	if len(rules) > 0 {
		a.Note("these access rules still reference the token and would apply to a new token with the same name: %s", strings.Join(rules, ", "))
	}
	return nil
}
