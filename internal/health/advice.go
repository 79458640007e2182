package health

import (
	"slices"
	"strings"
)

// CLIAdviceToken is in the User-Agent of a CLI that knows recentAdvice. Its version would not show that, because a build
// from source may have none.
const CLIAdviceToken = "advice/1"

// recentAdvice lists the advice for which `gesta status --check` of release 0.5 or earlier would fail.
var recentAdvice = []Code{OldStatesDiffer, ErasureIncomplete}

// IsMistakenBy reports whether the client with a User-Agent would take advice with this code for a failure.
func (c Code) IsMistakenBy(userAgent string) bool {
	isEarlierCLI := strings.HasPrefix(userAgent, "gesta-cli/") && !strings.Contains(userAgent, CLIAdviceToken)
	return isEarlierCLI && slices.Contains(recentAdvice, c)
}
