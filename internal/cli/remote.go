package cli

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
)

const defaultAddr = "127.0.0.1:7070"

// remote provides the flags for connecting to a server.
type remote struct {
	Addr      []string      `name:"addr" env:"GESTA_ADDR" default:"127.0.0.1:7070" placeholder:"HOST:PORT" help:"Comma-separated gRPC addresses of the servers (default 127.0.0.1:7070)."`
	TLS       bool          `name:"tls" help:"Connect with TLS and verify the server's certificate."`
	TLSCA     string        `name:"tls-ca" env:"GESTA_TLS_CA" placeholder:"FILE" help:"PEM file of CA certificates to trust. Implies --tls."`
	TokenFile string        `name:"token-file" placeholder:"FILE" help:"File that contains the authentication token. Without this flag, the token comes from GESTA_TOKEN, the file in GESTA_TOKEN_FILE, or gesta login, in that order. If there is none and the server is local, its admin.token file is read from the directory in GESTA_DATA, ./gesta-data, ./gesta-dev or /var/lib/gesta."`
	Timeout   time.Duration `name:"timeout" default:"10s" placeholder:"DURATION" help:"Time limit for a request, including retries (default 10s). Imports and --follow retry indefinitely unless this flag is set."`
}

// connect returns a client that connects on first use.
func (a *app) connect(r remote) (*client.Client, error) {
	options, err := a.clientOptions(r)
	if err != nil {
		return nil, err
	}
	return client.New(options)
}

// connectNoWait is like connect, but requests fail immediately if the server is still starting. It is for status
// commands.
func (a *app) connectNoWait(r remote) (*client.Client, error) {
	options, err := a.clientOptions(r)
	if err != nil {
		return nil, err
	}
	options.NoWait = true
	return client.New(options)
}

// clientOptions converts the connection flags to client options, including the credentials.
func (a *app) clientOptions(r remote) (client.Options, error) {
	if r.Timeout <= 0 {
		return client.Options{}, errs.New(errs.Invalid, "--timeout is %s; it must be greater than zero", r.Timeout).With("field", "timeout")
	}
	config, err := r.tls()
	if err != nil {
		return client.Options{}, err
	}
	options := client.Options{Addrs: r.Addr, TLS: config, Timeout: r.Timeout, UserAgent: "gesta-cli/" + a.Version, Logger: slog.New(outageLogger{a})}
	return options, a.setCredentials(&options, r.TokenFile)
}

// tls returns the TLS configuration that the flags select, or nil for plaintext.
func (r remote) tls() (*tls.Config, error) {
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
	pem, err := readFile(file)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return nil, errs.New(errs.Invalid, "%s does not contain a PEM certificate; pass a file of CA certificates to --tls-ca", file).With("field", "tls-ca")
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}, nil
}
