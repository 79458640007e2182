package cli

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/text/usertext"
)

// flagWord formats a flag and its value for a shell. A value that starts with a dash is joined with an equals sign,
// because it would otherwise be parsed as a flag.
func flagWord(flag, value string) string {
	if strings.HasPrefix(value, "-") {
		return usertext.ShellWord(flag + "=" + value)
	}
	return flag + " " + usertext.ShellWord(value)
}

// flags returns the flags that another command needs to reach the same server, each preceded by a space. It omits flags
// that the environment already supplies.
func (r remote) flags(a *app) string {
	var words strings.Builder
	if usual := a.getenv("GESTA_ADDR", defaultAddr); !slices.Equal(r.Addr, strings.Split(usual, ",")) {
		words.WriteString(" " + flagWord("--addr", strings.Join(r.Addr, ",")))
	}
	if r.TLSCA != a.getenv("GESTA_TLS_CA", "") {
		words.WriteString(" " + flagWord("--tls-ca", r.TLSCA))
	}
	if r.TLS {
		words.WriteString(" --tls")
	}
	return words.String()
}
