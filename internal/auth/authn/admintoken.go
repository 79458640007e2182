package authn

import (
	"crypto/rand"
	"crypto/subtle"
	"net"
	"regexp"
	"strings"

	"github.com/gesta-db/gesta/api/secretfile"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// TokenName is the name of the file in the data directory that holds the node's admin token. Anyone who can read the
// directory therefore has full access to the node. The token is regenerated at every start.
const TokenName = "admin.token"

// AdminAuth holds the credentials that identify this node's admin, and the conditions under which a caller without
// credentials counts as an admin in permissive mode.
type AdminAuth struct {
	token        string
	file         string // path of an operator-supplied token file; may be empty
	insecure     bool   // the operator has opted to trust every caller
	loopbackOnly bool   // the node listens only on loopback addresses
}

// NewAdminAuth generates the admin token. It returns an error if file is set and does not contain a valid token.
func NewAdminAuth(file string, insecure, loopbackOnly bool) (*AdminAuth, error) {
	if file != "" {
		if _, err := readToken(file); err != nil {
			return nil, err
		}
	}
	return &AdminAuth{token: "gesta_" + strings.ToLower(rand.Text()), file: file, insecure: insecure, loopbackOnly: loopbackOnly}, nil
}

// Token returns the generated token, which the node writes to the file TokenName.
func (a *AdminAuth) Token() string { return a.token }

// minTokenLength is the minimum length of an operator-supplied token. It makes guessing impractical.
const minTokenLength = 20

// randomToken matches the usual forms of a token from admin_token_file: random bytes in hexadecimal or padded Base64.
var randomToken = regexp.MustCompile(`^(?:[[:alnum:]]{32,}|[[:alnum:]+/]{30,}={1,2})$`)

// LooksLikeToken reports whether text that should be a file name has the form of a token, so that it must not be
// printed.
func LooksLikeToken(text string) bool {
	return authz.FindSecret(text) != "" || randomToken.MatchString(strings.TrimSpace(text))
}

// readToken reads an operator-supplied token. The file is read on every call, so it can be rotated at run time.
func readToken(file string) (string, error) {
	text, err := secretfile.Read(file)
	if err != nil {
		return "", errs.New(errs.Invalid, "cannot read admin_token_file: %w", err).With("field", "admin_token_file")
	}
	token := strings.TrimSpace(string(text))
	if len(token) < minTokenLength || strings.ContainsAny(token, " \t\r\n") {
		return "", errs.New(errs.Invalid, "admin_token_file: %s must contain a single token of at least %d characters; generate one with openssl rand -hex 32", file, minTokenLength).
			With("field", "admin_token_file")
	}
	return token, nil
}

// CheckTokenFile returns an error unless the operator-supplied file still contains a valid token.
func (a *AdminAuth) CheckTokenFile() error {
	_, err := readToken(a.file)
	return err
}

// IsAdmin reports whether the caller presented the node's admin token or the operator-supplied token.
func (a *AdminAuth) IsAdmin(caller admin.Caller) bool { return a.TokenSource(caller.Token) != "" }

// TokenSource describes which admin token matches the presented one. It returns "" if neither matches.
func (a *AdminAuth) TokenSource(presented authz.Token) string {
	switch {
	case presented == "":
		return ""
	case constantTimeEqual(string(presented), a.token):
		return "this node's " + TokenName
	case a.file == "":
		return ""
	}
	if token, err := readToken(a.file); err != nil || !constantTimeEqual(string(presented), token) {
		return ""
	}
	return "the token in admin_token_file"
}

func constantTimeEqual(a, b string) bool {
	return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1
}

// checkExternal returns an error unless the caller may apply resources that connect to external systems.
func (a *AdminAuth) checkExternal(caller admin.Caller) error {
	switch {
	case a.insecure, a.IsAdmin(caller), caller.Local, a.loopbackOnly && IsLoopback(caller.Addr) && !caller.Forwarded:
		return nil
	case caller.Token != "":
		return errs.New(errs.Forbidden, "applying a resource that connects to an external system requires this node's admin token, and the token sent does not match; use the file %s in the data directory, which changes at every start, or set admin_token_file for a permanent token", TokenName)
	}
	return errs.New(errs.Forbidden, "this node is exposed to the network, so only an admin may apply a resource that connects to an external system; run gesta on the node's host as a user who can read the data directory, or pass the token in %s with --token-file or GESTA_TOKEN", TokenName)
}

// IsLoopback reports whether addr is a loopback IP address or localhost. It does not resolve other host names, because
// their addresses may change after the check.
func IsLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	if host == "localhost" {
		return true
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback()
}
