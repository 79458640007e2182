package mysql

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/api/secretfile"
)

// Address holds a server's location, the credentials and the TLS settings.
type Address struct {
	User, Password string
	Host, Port     string
	// Database is the default database for unqualified names. It may be empty.
	Database string
	// TLS is nil for a plaintext connection. Preferred allows falling back to plaintext if the server does not support
	// TLS.
	TLS       *tls.Config
	Preferred bool
}

const defaultPort = "3306"

// parameters lists the supported query parameters of an address.
var parameters = []string{"ssl-mode", "ssl-ca", "ssl-cert", "ssl-key"}

// Parse parses a mysql:// or mariadb:// URL. Its errors never include secrets.
func Parse(address string) (*Address, error) {
	u, err := url.Parse(address)
	switch {
	case err != nil:
		return nil, errors.New("malformed URL; percent-encode special characters in the password, for example %40 for @")
	case u.Scheme != "mysql" && u.Scheme != "mariadb":
		return nil, errors.New("the scheme must be mysql:// or mariadb://")
	case u.Hostname() == "":
		return nil, errors.New("the host is missing")
	}
	a := &Address{User: u.User.Username(), Host: u.Hostname(), Port: cmp.Or(u.Port(), defaultPort), Database: strings.TrimPrefix(u.Path, "/")}
	a.Password, _ = u.User.Password()
	params, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return nil, errors.New("malformed query parameters")
	}
	for name, values := range params {
		if !slices.Contains(parameters, name) || len(values) != 1 {
			return nil, fmt.Errorf("unknown or repeated parameter %.60q; supported parameters: %s", name, strings.Join(parameters, ", "))
		}
	}
	return a, a.configureTLS(params)
}

// configureTLS sets a.TLS from the ssl-* parameters.
func (a *Address) configureTLS(params url.Values) error {
	config := &tls.Config{ServerName: a.Host, InsecureSkipVerify: true}
	switch mode := strings.ToUpper(params.Get("ssl-mode")); mode {
	case "DISABLED":
		return nil
	case "", "PREFERRED":
		a.Preferred = true
	case "REQUIRED":
	case "VERIFY_CA":
		config.VerifyConnection = func(s tls.ConnectionState) error { return verifyChain(&s, config.RootCAs) }
	case "VERIFY_IDENTITY":
		config.InsecureSkipVerify = false
	default:
		return fmt.Errorf("invalid ssl-mode %.40q; use DISABLED, PREFERRED, REQUIRED, VERIFY_CA or VERIFY_IDENTITY", mode)
	}
	if file := params.Get("ssl-ca"); file != "" {
		text, err := secretfile.Read(file)
		if err != nil {
			return fmt.Errorf("cannot read ssl-ca: %w", err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(text) {
			return errors.New("ssl-ca contains no PEM certificate")
		}
	}
	if own := params.Get("ssl-cert"); own != "" || params.Get("ssl-key") != "" {
		pair, err := secretfile.KeyPair(own, params.Get("ssl-key"))
		if err != nil {
			return fmt.Errorf("cannot load ssl-cert and ssl-key: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	a.TLS = config
	return nil
}

// verifyChain verifies the server's certificate chain against roots, without checking the host name.
func verifyChain(s *tls.ConnectionState, roots *x509.CertPool) error {
	intermediates := x509.NewCertPool()
	for _, c := range s.PeerCertificates[1:] {
		intermediates.AddCert(c)
	}
	_, err := s.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates})
	return err
}

const connectTimeout = 10 * time.Second

// Config returns the driver configuration. Callers may add session variables to its Params.
func (a *Address) Config() *driver.Config {
	c := driver.NewConfig()
	c.User, c.Passwd, c.DBName = a.User, a.Password, a.Database
	c.Net, c.Addr = "tcp", net.JoinHostPort(a.Host, a.Port)
	c.DialFunc = dial
	c.TLS, c.AllowFallbackToPlaintext = a.TLS, a.Preferred
	c.Timeout, c.Logger, c.MaxAllowedPacket = connectTimeout, &driver.NopLogger{}, 0
	c.Params = map[string]string{"time_zone": "'+00:00'"}
	_ = c.Apply(driver.Charset("utf8mb4", "")) // cannot fail
	return c
}
