package compatcmd

import (
	"log/slog"
	"net"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/auth/authn"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// ModeBinding selects the address on which a compatibility mode listens.
type ModeBinding struct {
	Bind string `name:"bind" placeholder:"HOST" env:"GESTA_BIND" help:"IP address or host name on which all ports of this mode listen, for example 127.0.0.1. By default, they listen on all addresses."`
}

// Rebind replaces the host in each listen address if --bind is set. An empty address is a disabled listener.
func (b *ModeBinding) Rebind(addrs ...*string) error {
	if b.Bind == "" {
		return nil
	}
	if _, _, err := net.SplitHostPort(b.Bind); err == nil || strings.ContainsAny(b.Bind, "/ ") {
		return errs.New(errs.Invalid, "invalid --bind %.80q; use an IP address or a host name without a port, for example 127.0.0.1", b.Bind).With("field", "bind")
	}
	for _, addr := range addrs {
		if _, port, err := net.SplitHostPort(*addr); err == nil {
			*addr = net.JoinHostPort(strings.Trim(b.Bind, "[]"), port)
		}
	}
	return nil
}

// LogPlaintext logs the addresses on which a mode serves data without TLS. It warns if other hosts can reach one.
func LogPlaintext(log *slog.Logger, product string, addrs ...string) {
	addrs = slices.DeleteFunc(addrs, func(addr string) bool { return addr == "" })
	if slices.ContainsFunc(addrs, func(addr string) bool { return !authn.IsLoopback(addr) }) {
		log.Warn("serving "+product+" clients without TLS; anyone who can reach the port can read and write their data; restrict it with --bind or a firewall", "addrs", addrs)
		return
	}
	log.Info("serving "+product+" clients on a loopback address", "addrs", addrs)
}
