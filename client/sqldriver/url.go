package sqldriver

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/secretfile"
	"github.com/gesta-db/gesta/client"
)

var urlOptions = []string{"addr", "at", "stale", "timeout", "tls", "tls_ca", "tls_cert", "tls_key"}

// openURL returns a connector with a new client. Its errors do not quote the URL, which may contain a token.
func openURL(text string) (c Connector, err error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "gesta" || u.Opaque != "" || u.Fragment != "" || len(u.Path) > 1 {
		return c, errInvalid("the URL must have the form gesta://[:TOKEN@]HOST[:PORT][?OPTION=VALUE&...]")
	}
	options, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return c, errInvalid("the URL has malformed options: %v", err)
	}
	for name := range options {
		if !slices.Contains(urlOptions, name) {
			return c, errInvalid("the URL has the unknown option %q; use %s", name, strings.Join(urlOptions, ", "))
		}
	}
	if c.Stale, err = flag(options, "stale"); err != nil {
		return c, err
	}
	c.At = options.Get("at")
	if options.Has("at") && c.At == "" {
		return c, errInvalid("at is empty; omit it, or pass a point such as time:2026-03-01, -2h or pos:TOKEN")
	}
	if options.Has("timeout") {
		seconds, err := strconv.ParseFloat(options.Get("timeout"), 64)
		c.Timeout = time.Duration(seconds * float64(time.Second))
		if err != nil || c.Timeout <= 0 {
			return c, errInvalid("timeout must be a positive number of seconds, got %q", options.Get("timeout"))
		}
	}
	c.Client, err = newClient(u, options)
	return c, err
}

func newClient(u *url.URL, options url.Values) (*client.Client, error) {
	token, _ := u.User.Password()
	if token == "" && u.User.Username() != "" {
		return nil, errInvalid("the URL has a user but no password; pass a token as in gesta://:TOKEN@HOST:PORT")
	}
	config, err := tlsConfig(options)
	if err != nil {
		return nil, err
	}
	addrs := options["addr"]
	if u.Host != "" {
		addrs = slices.Insert(addrs, 0, net.JoinHostPort(cmp.Or(u.Hostname(), "127.0.0.1"), cmp.Or(u.Port(), "7070")))
	}
	return client.New(client.Options{Addrs: addrs, Token: token, TLS: config})
}

// tlsConfig returns nil if the options do not enable TLS.
func tlsConfig(options url.Values) (*tls.Config, error) {
	enabled, err := flag(options, "tls")
	hasFiles := options.Has("tls_ca") || options.Has("tls_cert")
	switch {
	case err != nil:
		return nil, err
	case options.Has("tls_cert") != options.Has("tls_key"):
		return nil, errInvalid("tls_cert and tls_key must be set together")
	case !enabled && !hasFiles:
		return nil, nil
	case !enabled && options.Has("tls"):
		return nil, errInvalid("tls=false cannot be combined with tls_ca, tls_cert or tls_key")
	}
	config := &tls.Config{}
	if options.Has("tls_cert") {
		config.GetClientCertificate = client.CertificateFiles(options.Get("tls_cert"), options.Get("tls_key"))
	}
	if options.Has("tls_ca") {
		pem, err := secretfile.Read(options.Get("tls_ca"))
		if err != nil {
			return nil, errInvalid("tls_ca: %v", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, errInvalid("tls_ca: %s contains no PEM certificate", options.Get("tls_ca"))
		}
	}
	return config, nil
}

func flag(options url.Values, name string) (bool, error) {
	value := strings.ToLower(options.Get(name))
	if options.Has(name) && value != "true" && value != "false" {
		return false, errInvalid("%s must be true or false, got %q", name, options.Get(name))
	}
	return value == "true", nil
}
