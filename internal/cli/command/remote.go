package command

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/secretfile"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/display"
)

const defaultAddr = "127.0.0.1:7070"

// Remote provides the flags for connecting to a server.
type Remote struct {
	Addr      []string      `name:"addr" env:"GESTA_ADDR" default:"127.0.0.1:7070" placeholder:"HOST:PORT" help:"Comma-separated gRPC addresses of the servers (default 127.0.0.1:7070)."`
	TLS       bool          `name:"tls" help:"Connect with TLS and verify the server's certificate."`
	TLSCA     string        `name:"tls-ca" env:"GESTA_TLS_CA" placeholder:"FILE" help:"PEM file of CA certificates to trust. Implies --tls."`
	TokenFile string        `name:"token-file" placeholder:"FILE" help:"File that contains the authentication token. Without this flag, the token comes from GESTA_TOKEN, the file in GESTA_TOKEN_FILE, or gesta login, in that order. If there is none and the server is local, its admin.token file is read from the directory in GESTA_DATA, ./gesta-data, ./gesta-dev or /var/lib/gesta."`
	Timeout   time.Duration `name:"timeout" default:"10s" placeholder:"DURATION" help:"Time limit for a request, including retries (default 10s). Imports and --follow retry indefinitely unless this flag is set."`
}

// Connect returns a client that connects on first use.
func (a *App) Connect(r Remote) (*client.Client, error) {
	options, err := a.ClientOptions(r)
	if err != nil {
		return nil, err
	}
	return client.New(options)
}

// ConnectNoWait is like connect, but requests fail immediately if the server is still starting. It is for status
// commands.
func (a *App) ConnectNoWait(r Remote) (*client.Client, error) {
	options, err := a.ClientOptions(r)
	if err != nil {
		return nil, err
	}
	options.NoWait = true
	return client.New(options)
}

// ClientOptions converts the connection flags to client options, including the credentials.
func (a *App) ClientOptions(r Remote) (client.Options, error) {
	if r.Timeout <= 0 {
		return client.Options{}, errs.New(errs.Invalid, "--timeout is %s; it must be greater than zero", r.Timeout).With("field", "timeout")
	}
	config, err := r.tls()
	if err != nil {
		return client.Options{}, err
	}
	agent := "gesta-cli/" + a.Version
	options := client.Options{Addrs: r.Addr, TLS: config, Timeout: r.Timeout, UserAgent: agent, Logger: slog.New(outageLogger{a})}
	options.Dial = a.Env.Dial
	return options, a.setCredentials(&options, r.TokenFile)
}

// tls returns the TLS configuration that the flags select, or nil for plaintext.
func (r Remote) tls() (*tls.Config, error) {
	switch {
	case r.TLSCA != "":
		return tlsConfigWithCA(r.TLSCA)
	case r.TLS:
		return &tls.Config{MinVersion: tls.VersionTLS12}, nil
	}
	return nil, nil
}

// tlsConfigWithCA returns a TLS configuration that trusts the CA certificates in a PEM file.
func tlsConfigWithCA(file string) (*tls.Config, error) {
	pem, err := ReadFile(file)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(secretfile.Decode(pem)) {
		return nil, errs.New(errs.Invalid, "%s does not contain a PEM certificate; pass a file of CA certificates to --tls-ca", file).With("field", "tls-ca")
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}, nil
}

// Flags returns the flags that another command needs to reach the same server, each preceded by a space. It omits flags
// that the environment already supplies.
func (r Remote) Flags(a *App) string {
	var words strings.Builder
	if usual := a.Getenv("GESTA_ADDR", defaultAddr); !slices.Equal(r.Addr, strings.Split(usual, ",")) {
		words.WriteString(" " + display.FlagWord("--addr", strings.Join(r.Addr, ",")))
	}
	if r.TLSCA != a.Getenv("GESTA_TLS_CA", "") {
		words.WriteString(" " + display.FlagWord("--tls-ca", r.TLSCA))
	}
	if r.TLS {
		words.WriteString(" --tls")
	}
	return words.String()
}

// NoTimeout is a timeout that never expires in practice. Imports use it unless --timeout is given, so that they wait
// out any outage.
const NoTimeout = 100 * 365 * 24 * time.Hour
