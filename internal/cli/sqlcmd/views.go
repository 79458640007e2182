package sqlcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// ViewsCmd is "gesta views".
type ViewsCmd struct {
	List     viewsListCmd     `cmd:"" name:"list" help:"List views with their state, size and lag on each node."`
	Describe viewsDescribeCmd `cmd:"" name:"describe" help:"Show a view's columns, and its progress and errors on each node."`
	Wait     viewsWaitCmd     `cmd:"" name:"wait" help:"Wait until every reachable node has built a view. --timeout limits the wait."`
	Rebuild  viewsRebuildCmd  `cmd:"" name:"rebuild" help:"Build a view again from the log, on every node. States are folded from their events. The old table serves queries meanwhile."`
}

type viewsListCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
}

// namedView provides the connection flags and the name argument of the commands for one view.
type namedView struct {
	command.Remote `embed:""`
	Name           string `arg:"" name:"name" help:"View name."`
}

type viewsDescribeCmd struct {
	command.OutputFlag `embed:""`
	namedView          `embed:""`
}

type viewsWaitCmd struct {
	namedView `embed:""`
}

type viewsRebuildCmd struct {
	namedView `embed:""`
}

func (c *viewsListCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	views, unreachable, err := server.Views(a.Ctx, "")
	if err != nil {
		return err
	}
	defer noteUnreachable(a, unreachable)
	l := command.NewListing(a, c.OutputFlag, 0, "views", display.Column{Title: "view", Min: 12}, display.Column{Title: "node"}, display.Column{Title: "state"},
		display.Column{Title: "rows", Right: true}, display.Column{Title: "size", Right: true}, display.Column{Title: "lag", Right: true},
		display.Column{Title: "errors", Right: true}, display.Column{Title: "reason", Min: 12})
	for _, v := range views {
		more, err := l.Add(v, v.View, v.Node, stateText(v), display.Thousands(v.Rows), display.BytesText(v.SizeBytes), lagText(v, display.Thousands(v.LagEvents)),
			display.Thousands(v.ErrorRows), v.Reason)
		if !more || err != nil {
			return err
		}
	}
	return l.End("", `no views found; create one with "gesta apply FILE"`)
}

func (c *viewsDescribeCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	views, unreachable, err := server.Views(a.Ctx, c.Name)
	if err != nil {
		return err
	}
	defer noteUnreachable(a, unreachable)
	if c.JSON() {
		for _, v := range views {
			if err := a.PrintJSON(v); err != nil {
				return err
			}
		}
		return nil
	}
	tables, _ := server.Tables(a.Ctx) // an operator who may not read the topic still sees the status
	details := []string{"view", c.Name}
	if i := slices.IndexFunc(tables, func(t client.Table) bool { return t.Name == c.Name }); i >= 0 {
		details = append(details, tableDetails(tables[i])...)
	}
	for _, v := range views {
		details = append(details, "", "", "node", v.Node, "state", stateText(v))
		if v.View != c.Name {
			details = append(details, "definition", v.View)
		}
		if v.Reason != "" {
			details = append(details, "reason", v.Reason)
		}
		details = append(details, "rows", display.Thousands(v.Rows), "size", display.BytesText(v.SizeBytes), "lag", lagText(v, display.Count(v.LagEvents, "event")),
			"errors", display.Count(v.ErrorRows, "row"))
		if len(v.ErrorKeys) > 0 {
			details = append(details, "error keys", strings.Join(v.ErrorKeys, ", "))
		}
		if v.StateVersion != nil {
			details = append(details, "state version", fmt.Sprint(*v.StateVersion))
		}
		for _, w := range v.Warnings {
			details = append(details, "warning", w)
		}
	}
	return a.PrintDetails(command.OutputFlag{}, details...) // reasons and warnings are never truncated
}

// tableDetails returns alternating names and values that describe a view's table.
func tableDetails(t client.Table) []string {
	columns := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		columns[i] = strings.TrimSpace(c.Name + " " + c.Type)
	}
	details := []string{"topic", t.Topic, "columns", strings.Join(columns, ", ")}
	for _, index := range t.Indexes {
		details = append(details, "index", strings.Join(index, ", "))
	}
	if len(t.Search) > 0 {
		details = append(details, "search", strings.Join(t.Search, ", "))
	}
	if t.History {
		details = append(details, "history", t.Name+"_history")
	}
	return details
}

const waitPollInterval = 100 * time.Millisecond

func (c *viewsWaitCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	stop := a.ExplainWait(func(ctx context.Context) string {
		views, _, _ := server.Views(ctx, c.Name)
		return stallCause(views)
	})
	defer stop()
	for deadline := time.Now().Add(c.Timeout); ; {
		views, unreachable, err := server.Views(a.Ctx, c.Name)
		if err != nil {
			return err
		}
		pending := "no node has reported its status"
		if i := slices.IndexFunc(views, func(v client.ViewStatus) bool { return v.State != "ready" }); i >= 0 {
			pending = pendingText(views[i])
		} else if len(views) > 0 {
			stop()
			noteWarnings(a, views)
			noteUnreachable(a, unreachable)
			return nil
		}
		if time.Now().After(deadline) {
			return command.WithHint(errs.New(errs.Unavailable, "view %s is not ready after %s; %s", c.Name, c.Timeout, pending),
				"to wait longer, pass a larger limit, such as --timeout 10m")
		}
		select {
		case <-time.After(waitPollInterval):
		case <-a.Ctx.Done():
			return context.Canceled
		}
	}
}

func (c *viewsRebuildCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	if err := server.RebuildView(a.Ctx, c.Name); err != nil {
		return err
	}
	a.Note("rebuilding %s; to wait for it, run: gesta views wait %s%s", c.Name, c.Name, c.Flags(a))
	return nil
}

// pendingText describes a view that is not ready.
func pendingText(v client.ViewStatus) string {
	text := fmt.Sprintf("on node %s, it is %s", v.Node, stateText(v))
	if v.Reason == "" || hasProgress(v) { // the reason would repeat the progress
		return text
	}
	return text + ": " + v.Reason
}

// hasProgress reports whether a build is still reading events. Its progress does not cover the indexes.
func hasProgress(v client.ViewStatus) bool { return v.State == "building" && v.BuildProgress < 1 }

func stateText(v client.ViewStatus) string {
	if hasProgress(v) {
		return fmt.Sprintf("building (%d%%)", int(100*v.BuildProgress))
	}
	return v.State
}

// noteWarnings prints each distinct warning of the nodes once.
func noteWarnings(a *command.App, views []client.ViewStatus) {
	var warnings []string
	for _, v := range views {
		warnings = append(warnings, v.Warnings...)
	}
	slices.Sort(warnings)
	for _, w := range slices.Compact(warnings) {
		a.Note("warning: %s", display.EscapeForTerminal(w))
	}
}

func noteUnreachable(a *command.App, nodes []string) {
	if len(nodes) > 0 {
		a.Note("warning: no status from %s", strings.Join(nodes, ", "))
	}
}

// lagText returns the formatted lag, unless it is 0 only because a view that is not ready could not measure it.
func lagText(v client.ViewStatus, lag string) string {
	if v.LagEvents == 0 && v.State != "ready" {
		return display.UnknownLag
	}
	return lag
}
