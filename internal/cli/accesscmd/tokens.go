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
	Rotate tokensRotateCmd `cmd:"" name:"rotate" help:"Replace a token's secret and print the new one. The token keeps its permissions and cursors."`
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

type tokensRotateCmd struct {
	command.Remote `embed:""`
	Overlap        string `name:"overlap" placeholder:"DURATION" default:"1d" help:"How long the previous secret remains valid, for example 1h or 7d (default: 1d). With 0, it is invalid at once."`
	Expires        string `name:"expires" placeholder:"DURATION" help:"Lifetime of the new secret, for example 90d (default: that of the previous one)."`
	Name           string `arg:"" name:"name" help:"Token name."`
}

// Help returns the detailed help for gesta tokens rotate.
func (tokensRotateCmd) Help() string {
	return `Only the new secret is written to standard output. Replace a token file in one step, so that clients never read it empty:

    (umask 077; gesta tokens rotate billing > billing.new) && mv billing.new billing.token

When the overlap ends, so do the requests that still use the previous secret. Clients that read a token file continue with the new one.
If the secret has leaked, use --overlap 0.`
}

type tokensListCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
}

type tokensRevokeCmd struct {
	command.Remote `embed:""`
	Name           string `arg:"" name:"name" help:"Token name."`
}

// parseLifetime parses the flag --expires. It returns 0 if the flag is not given.
func parseLifetime(text string) (time.Duration, error) {
	if text == "" {
		return 0, nil
	}
	lifetime, err := resource.ParseDuration(text)
	if err != nil || lifetime == 0 {
		return 0, invalidFlag("expires", "is %.40q; it must be a duration such as 90d or 12h", text)
	}
	return time.Duration(lifetime), nil
}

func (c *tokensCreateCmd) Run(a *command.App) error {
	lifetime, err := parseLifetime(c.Expires)
	if err != nil {
		return err
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	made, err := server.CreateToken(a.Ctx, c.Name, lifetime)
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

func (c *tokensRotateCmd) Run(a *command.App) error {
	lifetime, err := parseLifetime(c.Expires)
	if err != nil {
		return err
	}
	overlap, err := resource.ParseDuration(c.Overlap)
	if err != nil {
		return invalidFlag("overlap", "is %.40q; it must be 0 or a duration such as 1h or 7d", c.Overlap)
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	t, err := server.RotateToken(a.Ctx, c.Name, time.Duration(overlap), lifetime)
	if err != nil {
		return err
	}
	previous := "is no longer valid"
	if !t.PreviousExpires.IsZero() {
		previous = "is valid until " + display.TimeText(t.PreviousExpires)
	}
	a.Note("rotated token %s (expires: %s); the previous secret %s", t.Name, expiry(t.IssuedToken), previous)
	noteUnresponsive(a, t.SilentNodes, "may accept the previous secret until they receive the update")
	_, err = fmt.Fprintln(a.Out, t.Secret)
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
	err = l.End("", "no tokens found; create one with \"gesta tokens create NAME\"")
	for _, t := range all {
		if !t.PreviousExpires.IsZero() && !c.JSON() {
			a.Note("token %s was rotated; its previous secret is valid until %s", t.Name, display.TimeText(t.PreviousExpires))
		}
	}
	return err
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
