// Command bank manages accounts. "serve" runs the handler, and the other subcommands are its clients. The domain logic
// is in package account, which does not depend on this one.
//
// Repeating a command with the same ID changes nothing. The program connects to the server in GESTA_ADDR.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"text/tabwriter"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/examples/bank/account"
)

const usage = `usage: bank serve
       bank open     ACCOUNT OWNER [LIMIT]
       bank deposit  ACCOUNT AMOUNT ID
       bank withdraw ACCOUNT AMOUNT ID
       bank transfer FROM TO AMOUNT ID
       bank hold     ACCOUNT HOLD AMOUNT
       bank capture  ACCOUNT HOLD
       bank release  ACCOUNT HOLD
       bank close    ACCOUNT
       bank audit    ACCOUNT [POINT]
       bank balances
       bank totals   [follow]`

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdout); err != nil && !errors.Is(err, context.Canceled) {
		fmt.Fprintln(os.Stderr, "bank:", err)
		os.Exit(1)
	}
}

const resources = `{kind: view, name: balances, topic: account, with_state: true, columns: [owner, balance]}`

var (
	service = client.Service{Name: "bank", Build: "v1", Kinds: []client.Kind{account.Entity}}
	options = client.Options{Logger: slog.New(slog.NewTextHandler(os.Stderr, nil))}
)

func run(ctx context.Context, args []string, out io.Writer) error {
	if len(args) == 0 {
		return errors.New(usage)
	}
	var action func(*client.Client) error
	switch name, rest := args[0], args[1:]; {
	case name == "serve" && len(rest) == 0:
		return serve(ctx)
	case name == "transfer" && len(rest) == 4:
		action = func(c *client.Client) error { return transfer(ctx, c, rest[0], rest[1], rest[2], rest[3], out) }
	case name == "audit" && (len(rest) == 1 || len(rest) == 2):
		action = func(c *client.Client) error { return audit(ctx, c, rest, out) }
	case name == "balances" && len(rest) == 0:
		action = func(c *client.Client) error { return balances(ctx, c, out) }
	case name == "totals" && len(rest) < 2:
		action = func(c *client.Client) error { return totals(ctx, c, len(rest) == 1 && rest[0] == "follow", out) }
	default:
		command, id, err := parse(name, rest)
		if err != nil {
			return err
		}
		action = func(c *client.Client) error { return send(ctx, c, rest[0], command, id, out) }
	}
	c, err := client.Start(ctx, options, service, client.WithResources(resources), client.WithoutServing())
	if err != nil {
		return err
	}
	defer c.Close()
	return action(c)
}

// serve runs the account handler until it is interrupted.
func serve(ctx context.Context) error {
	c, err := client.Start(ctx, options, service, client.WithResources(resources))
	if err != nil {
		return err
	}
	<-ctx.Done()
	return c.Close()
}

// parse builds a command from arguments. Deposits and withdrawals take an ID, so that they can be retried after a lost
// response. The other commands need none, because the account rejects a second attempt.
func parse(name string, words []string) (command account.Command, id string, err error) {
	word := func(i int) string {
		if i < len(words) {
			return words[i]
		}
		return ""
	}
	amount := func(i int) (n int64) {
		if n, err = strconv.ParseInt(word(i), 10, 64); err != nil {
			err = fmt.Errorf("invalid amount %q", word(i))
		}
		return n
	}
	switch {
	case name == "open" && len(words) == 2:
		command = account.Open{Owner: words[1]}
	case name == "open" && len(words) == 3:
		command = account.Open{Owner: words[1], Limit: amount(2)}
	case name == "deposit" && len(words) == 3:
		command, id = account.Deposit{Amount: amount(1)}, words[2]
	case name == "withdraw" && len(words) == 3:
		command, id = account.Withdraw{Amount: amount(1)}, words[2]
	case name == "hold" && len(words) == 3:
		command = account.Hold{ID: words[1], Amount: amount(2)}
	case name == "capture" && len(words) == 2:
		command = account.Capture{ID: words[1]}
	case name == "release" && len(words) == 2:
		command = account.Release{ID: words[1]}
	case name == "close" && len(words) == 1:
		command = account.Close{}
	default:
		err = errors.New(usage)
	}
	return command, id, err
}

// send executes a command and prints its outcome.
func send(ctx context.Context, c *client.Client, key string, command account.Command, id string, out io.Writer) error {
	outcome, err := account.Entity.Send(ctx, c, key, command, id)
	if no := client.RejectionOf(err); no != nil {
		return fmt.Errorf("rejected (%s): %s", no.Code, no.Message)
	}
	if err != nil {
		return err
	}
	again := ""
	if outcome.Repeated {
		again = " (duplicate command)"
	}
	if outcome.Reply.ContentType == "" {
		fmt.Fprintf(out, "done at revision %d%s\n", outcome.Revision, again)
		return nil
	}
	var s account.Summary
	if err := outcome.Reply.Into(&s); err != nil {
		return err
	}
	fmt.Fprintf(out, "balance %d, available %d, at revision %d%s\n", s.Balance, s.Available, outcome.Revision, again)
	return nil
}

// transfer moves an amount between two accounts in one transaction. If either account rejects its command, neither
// changes.
func transfer(ctx context.Context, c *client.Client, from, to, amount, id string, out io.Writer) error {
	n, err := strconv.ParseInt(amount, 10, 64)
	if err != nil {
		return fmt.Errorf("invalid amount %q", amount)
	}
	withdraw, err := account.Entity.Command(from, account.Withdraw{Amount: n})
	if err != nil {
		return err
	}
	deposit, err := account.Entity.Command(to, account.Deposit{Amount: n})
	if err != nil {
		return err
	}
	commands := []client.Command{withdraw, deposit}
	result, err := c.Transact(ctx, client.Transaction{ID: id, Commands: commands})
	if no := client.RejectionOf(err); no != nil {
		i, _ := client.FailedCommand(err)
		return fmt.Errorf("rejected by %s (%s): %s", commands[i].Key, no.Code, no.Message)
	}
	if err != nil {
		return err
	}
	for i, r := range result.Results {
		var s account.Summary
		if err := r.Reply.Into(&s); err != nil {
			return err
		}
		fmt.Fprintf(out, "%s: balance %d, available %d, at revision %d\n", commands[i].Key, s.Balance, s.Available, r.Revision)
	}
	return nil
}

// audit prints an account's current state, or its state at a point such as a revision, a time or -2h.
func audit(ctx context.Context, c *client.Client, args []string, out io.Writer) error {
	var when []client.StateOption
	if len(args) == 2 {
		when = append(when, client.AtPoint(args[1]))
	}
	a, revision, err := account.Entity.State(ctx, c, args[0], when...)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "%s at revision %d: balance %d, limit %d, %d holds, available %d\n", a.Owner, revision, a.Balance, a.Limit, len(a.Holds), a.Available())
	return nil
}

// balances prints the rows of the view.
func balances(ctx context.Context, c *client.Client, out io.Writer) error {
	result, err := c.Query(ctx, client.Query{SQL: "select owner, balance from balances order by key"})
	if err != nil {
		return err
	}
	for _, row := range result.Rows {
		fmt.Fprintln(out, row...)
	}
	return nil
}

// totals is an in-memory read model that sums the balances of all accounts. It reads all events on each run;
// docs/concepts/reading-and-cursors.md shows how to resume from a position.
func totals(ctx context.Context, c *client.Client, follow bool, out io.Writer) error {
	accounts := map[string]account.Account{}
	options := client.ReadOptions{Follow: follow}
	for r, err := range c.Read(ctx, client.TopicScope(account.Kind), options).All() {
		if client.CodeOf(err) == client.CodeNotFound {
			break // no account has been opened yet
		}
		if err != nil {
			return err
		}
		if r.Type == "gesta.deleted" {
			delete(accounts, r.Key)
			continue
		}
		e, err := account.Entity.ReadEvent(r)
		if err != nil {
			return err
		}
		key := strings.Clone(r.Key)
		accounts[key] = account.Entity.Fold(accounts[key], e)
		if follow {
			fmt.Fprintf(out, "%s %s, total balance %d\n", r.Key, r.Type, sum(accounts))
		}
	}
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(t, "accounts\t%d\nbalance\t%d\n", len(accounts), sum(accounts))
	return t.Flush()
}

func sum(accounts map[string]account.Account) (n int64) {
	for _, a := range accounts {
		n += a.Balance
	}
	return n
}
