package servecmd

import (
	"fmt"
	"net"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/auth/authn"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/node"
)

// bannerOptions returns the option that prints a welcome message when a server is started in a terminal. It returns nil
// if standard error is not a terminal or the log format is JSON.
func bannerOptions(a *command.App, config *node.Config) []node.Option {
	if !a.ErrTerminal || config.LogFormat == "json" {
		return nil
	}
	return []node.Option{node.WithOnListen(func(n *node.Node) { fmt.Fprint(a.Err, BannerText(a.InvokedAs, config, n.Addr(), n.HTTPAddr())) })}
}

// BannerText returns the welcome message. Its example commands invoke the binary the way it was started, so they work
// even if it is not on the PATH.
func BannerText(invokedAs string, config *node.Config, grpc, http string) string {
	invokedAs = usertext.ShellWord(invokedAs)
	flags, scheme := "", "http"
	if at := dialableAddr(grpc); at != "127.0.0.1:7070" {
		flags += " --addr " + at
	}
	if config.TLSCert != "" {
		scheme, flags = "https", flags+" --tls-ca "+usertext.ShellWord(config.TLSCert)
	}
	if config.StartsEnforced() {
		flags += " --token-file " + usertext.ShellWord(filepath.Join(config.Data, authn.TokenName))
	}
	web := scheme + "://" + dialableAddr(http)
	return fmt.Sprintf(`Gesta is listening on %s (gRPC) and %s. Data directory: %s
Try these commands in another terminal, or press Ctrl-C to stop the server:

  %s append orders/42 OrderPlaced '{"total": 12}'%s
  %s read orders%s

Console: %s/console/
HTTP API reference: %s/docs

`, grpc, web, display.EscapeForTerminal(config.Data), invokedAs, flags, invokedAs, flags, web, web)
}

// dialableAddr replaces a wildcard host in a listen address with 127.0.0.1.
func dialableAddr(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if ip := net.ParseIP(host); err == nil && (host == "" || ip != nil && ip.IsUnspecified()) {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return addr
}
