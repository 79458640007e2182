package clustercmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/health"
)

// problemList is the cluster's problems, or the reason why they are unknown.
type problemList struct {
	problems []client.Problem
	err      error
}

// listProblems asks for the cluster's problems, unless the node's status shows that the request would be denied.
func listProblems(a *command.App, server *client.Client, s client.Status) problemList {
	if s.Uptime == 0 {
		return problemList{err: errs.New(errs.Forbidden, "listing problems requires the observe permission; see gesta whoami")}
	}
	problems, err := server.Problems(a.Ctx)
	return problemList{problems, err}
}

// summary counts the problems by severity.
func (l problemList) summary() string {
	if l.err != nil {
		_, message := command.CodeOf(l.err)
		return "unknown: " + message
	}
	var parts []string
	for _, severity := range []string{"error", "warning"} {
		var n uint64
		for _, p := range l.problems {
			if p.Severity == severity {
				n++
			}
		}
		if n > 0 {
			parts = append(parts, display.Count(n, severity))
		}
	}
	if len(parts) == 0 {
		return "none"
	}
	return strings.Join(parts, ", ")
}

// check returns an error unless the cluster is known to have no problem other than advice.
func (l problemList) check() error {
	failing := slices.DeleteFunc(slices.Clone(l.problems), isAdvice)
	if l.err != nil || len(failing) == 0 {
		return l.err
	}
	return errs.New(errs.Conflict, "the cluster has %s", display.Count(uint64(len(failing)), "problem"))
}

func isAdvice(p client.Problem) bool { return health.Code(p.Code).Definition().Advice }

// actionReasons returns the causes of the problems with actions, which scripts expect among a status's reasons.
func (l problemList) actionReasons() (reasons []string) {
	for _, p := range l.problems {
		if strings.HasPrefix(p.Code, "actions_") {
			reasons = append(reasons, p.Cause)
		}
	}
	return reasons
}

// print writes a paragraph for each problem. It uses no table, which would truncate the causes.
func (l problemList) print(a *command.App) error {
	for _, p := range l.problems {
		title := strings.TrimSpace(p.Code + " " + p.Subject)
		if _, err := fmt.Fprintf(a.Out, "\n%s: %s, since %s\n  cause:  %s\n  remedy: %s\n", display.EscapeForTerminal(p.Severity), display.EscapeForTerminal(title),
			display.TimeText(p.Since), display.EscapeForTerminal(p.Cause), display.EscapeForTerminal(p.Remedy)); err != nil {
			return err
		}
	}
	return nil
}
