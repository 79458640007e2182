package resource

import (
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Issuer is an OpenID Connect (OIDC) provider. Its tokens authenticate callers as user:NAME/USER and
// group:NAME/GROUP, where NAME is the name of this resource. Permissions come from access rules.
type Issuer struct {
	// Issuer is the exact iss claim of the provider's tokens, such as https://login.example.com/app/.
	Issuer string `json:"issuer"`
	// Audiences lists the accepted values of the aud claim, such as this cluster's client ID at the provider.
	Audiences []string `json:"audiences"`
	// Audience is a CEL expression that computes the token's audience, which must be one of audiences. Use
	// claims.client_id for Amazon Cognito access tokens, which have no aud claim. Default: the aud claim.
	Audience Expression `json:"audience,omitempty"`
	// Keys configures how the signing keys are fetched. Default: OIDC discovery.
	Keys *IssuerKeys `json:"keys,omitempty"`
	// User is a CEL expression that computes the user name from the token's claims. It can use claims.email only if the
	// token also has the claim `email_verified: true`.
	User Expression `json:"user,omitempty" default:"claims.sub"`
	// Groups is a CEL expression that computes the user's groups from the token's claims, such as claims.groups.
	// Default: no groups.
	Groups Expression `json:"groups,omitempty"`
}

// IssuerKeys configures how nodes fetch an issuer's signing keys.
type IssuerKeys struct {
	// URL is the URL of the JSON Web Key Set (JWKS). Default: OIDC discovery.
	URL string `json:"url,omitempty"`
	// CA is the absolute path, on each node, of the CA certificates for the key server. Default: the system roots.
	CA string `json:"ca,omitempty"`
	// TokenFile is the absolute path, on each node, of a file that contains a JSON Web Token. The node uses this token
	// to authenticate to the key server and sends it nowhere else. The file is read again for every fetch.
	TokenFile string `json:"token_file,omitempty"`
}

func (i *Issuer) setDefaults() {
	if i.Keys == nil {
		i.Keys = &IssuerKeys{}
	}
}

// multiTenant matches Microsoft's multi-tenant endpoints, which never appear as the issuer of a token.
var multiTenant = regexp.MustCompile(`^https://(login\.microsoftonline\.com|sts\.windows\.net)/(common|organizations|consumers|\{tenantid\})(/|$)`)

func (i *Issuer) check(report reportFunc) {
	switch at, err := url.Parse(i.Issuer); {
	case strings.TrimSpace(i.Issuer) != i.Issuer || i.Issuer == "":
		report("issuer", "is %.80q; it must equal the iss claim of the provider's tokens, without surrounding whitespace", i.Issuer)
	case multiTenant.MatchString(i.Issuer):
		report("issuer", "is a multi-tenant endpoint, but tokens name a specific tenant; use the tenant ID")
	case i.Keys.URL == "" && (err != nil || !isWebURL(at)):
		report("issuer", "is %.80q, which is not a URL; use the exact iss claim of the tokens, and set keys.url if that is not a URL", i.Issuer)
	}
	if len(i.Audiences) == 0 || slices.Contains(i.Audiences, "") {
		report("audiences", "must list the accepted aud values, such as this cluster's client ID; otherwise tokens for other applications would be accepted")
	}
	if i.Keys.URL != "" {
		if at, err := url.Parse(i.Keys.URL); err != nil || !isWebURL(at) {
			report("keys.url", "must be an HTTP or HTTPS URL without credentials: https://HOST/PATH")
		}
	}
	for field, file := range map[string]string{"keys.ca": i.Keys.CA, "keys.token_file": i.Keys.TokenFile} {
		if file != "" && !path.IsAbs(file) && !windowsPath.MatchString(file) {
			report(field, "is %.80q; it must be an absolute path that is valid on every node", file)
		}
	}
}

var windowsPath = regexp.MustCompile(`^[A-Za-z]:[\\/]`)

// isWebURL reports whether at is an HTTP or HTTPS URL without credentials or a fragment.
func isWebURL(at *url.URL) bool {
	return (at.Scheme == "https" || at.Scheme == "http") && at.Host != "" && at.User == nil && at.Fragment == ""
}

// IssuerIDs returns the IssuerID of every issuer among the resources.
func IssuerIDs(all []Resource) (ids []string) {
	for i := range all {
		if all[i].Kind == KindIssuer {
			ids = append(ids, all[i].IssuerID())
		}
	}
	return ids
}

// IssuerID identifies the current version of an issuer. It changes whenever the issuer is modified or recreated.
func (r *Resource) IssuerID() string { return fmt.Sprintf("issuer:%s@%d", r.Name, r.Version().Change) }
