package health

import (
	"fmt"
	"strconv"
	"strings"
)

// A CLI takes a code that it does not know for a failure, so it must not receive the advice of later releases. It states
// its advice level in its User-Agent, because a build from source may have no version. Release 0.5 has level 0.
const adviceTokenPrefix = "advice/"

// CLIAdviceToken is the part of the User-Agent that states this build's advice level.
var CLIAdviceToken = adviceTokenPrefix + strconv.Itoa(maxAdviceLevel())

func maxAdviceLevel() (level int) {
	for _, d := range catalog {
		level = max(level, d.adviceLevel)
	}
	return level
}

// IsMistakenBy reports whether the client with a User-Agent would take advice with this code for a failure.
func (c Code) IsMistakenBy(userAgent string) bool {
	if !strings.HasPrefix(userAgent, "gesta-cli/") {
		return false
	}
	level := 0
	_, stated, _ := strings.Cut(userAgent, adviceTokenPrefix)
	_, _ = fmt.Sscanf(stated, "%d", &level) // without a token, the level remains 0
	d := c.Definition()
	return d.Advice && level < d.adviceLevel
}
