package oidc

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/filter"
)

// clockSkew is the allowed difference between the clocks of an issuer and a node.
const clockSkew = time.Minute

// validateClaims checks the claims of a token with a verified signature against the issuer's configuration, and returns
// the identity that they establish.
func (i *issuer) validateClaims(s *parsedToken, now time.Time) (*VerifiedToken, error) {
	at := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	switch {
	case s.Issuer != i.spec.Issuer:
		return nil, errInvalidToken("issuer", "the token's iss claim is %q, but issuer %s is configured as %q; they must match exactly", s.Issuer, i.name, i.spec.Issuer)
	case i.audience == nil && len(s.Audience) == 0:
		return nil, errInvalidToken("audience", "the token has no audience (aud), but issuer %s accepts only %q; request a token for one of these, or, for Amazon Cognito access tokens, set audience: claims.client_id in the issuer",
			i.name, i.spec.Audiences)
	case i.audience != nil && len(i.audienceOf(s)) == 0:
		result, err := i.audience.Eval(filter.Claims(s.claims))
		if err != nil {
			return nil, errInvalidToken("audience", "issuer %s: the audience expression (%s) failed for this token: %s", i.name, i.audience, errs.As(err).Message)
		}
		return nil, errInvalidToken("audience", "the token's audience (%s) is %s, but issuer %s requires a string or a list of strings with one of %q; correct the token or the audience expression",
			i.audience, typeOf(result), i.name, i.spec.Audiences)
	case !i.acceptsAudience(s):
		return nil, errInvalidToken("audience", "the token's audience (%s) is %q, but issuer %s accepts only %q; request a token for one of these, or add the audience to the issuer",
			cmp.Or(string(i.spec.Audience), "aud"), i.audienceOf(s), i.name, i.spec.Audiences)
	case s.Expires == nil:
		return nil, errInvalidToken("malformed", "the token has no exp claim; issuer %s must set an expiration time", i.name)
	case !now.Before(s.Expires.Add(clockSkew)):
		return nil, errInvalidToken("expired", "the token expired at %s (now %s); get a new token and resume", at(s.Expires.Time), at(now))
	case s.NotBefore != nil && now.Add(clockSkew).Before(s.NotBefore.Time):
		return nil, errInvalidToken("early", "the token is not valid before %s (nbf; now %s); check the clocks of the issuer and this node", at(s.NotBefore.Time), at(now))
	}
	p := &VerifiedToken{Issuer: i.name, ID: i.id, Expires: s.Expires.Add(clockSkew)}
	err := i.resolveUser(s.claims, p)
	return p, err
}

// acceptsAudience reports whether a token names one of the configured audiences.
func (i *issuer) acceptsAudience(s *parsedToken) bool {
	return slices.ContainsFunc(i.audienceOf(s), func(a string) bool { return slices.Contains(i.spec.Audiences, a) })
}

// audienceOf returns the token's aud claim, or the strings that the issuer's audience expression computes.
func (i *issuer) audienceOf(s *parsedToken) (all []string) {
	if i.audience == nil {
		return s.Audience
	}
	result, err := i.audience.Eval(filter.Claims(s.claims))
	if err != nil {
		return nil
	}
	for _, one := range elements(result) {
		if one.Kind == filter.Text {
			all = append(all, one.Text)
		}
	}
	return all
}

// elements returns the elements of a list, nothing for a missing or null value, and otherwise the value itself.
func elements(r filter.Result) (all []filter.Result) {
	switch {
	case r.Kind == filter.None, r.Kind == filter.Null:
		return nil
	case r.Kind != filter.JSON || r.IsObject():
		return []filter.Result{r}
	}
	for _, one := range r.Members() {
		all = append(all, one)
	}
	return all
}

// typeOf describes the type of a claim or of an expression's result, for use in errors. For a list, it describes the
// first element that is not a string.
func typeOf(r filter.Result) string {
	switch r.Kind {
	case filter.None:
		return "missing"
	case filter.Time:
		return "a timestamp"
	case filter.Bytes:
		return "a byte string"
	}
	return jsonType(r.AppendJSON(nil))
}

// jsonType is like typeOf for a JSON value.
func jsonType(text []byte) string {
	var value any
	if json.Unmarshal(text, &value) != nil {
		return "malformed"
	}
	list, _ := value.([]any)
	for _, element := range list {
		if _, is := element.(string); !is {
			return "a list that contains " + typeName(element)
		}
	}
	return typeName(value)
}

// typeName returns the JSON type of a decoded value.
func typeName(value any) string {
	switch value.(type) {
	case bool:
		return "a boolean"
	case float64:
		return "a number"
	case string:
		return "a string"
	case []any:
		return "a list"
	case map[string]any:
		return "an object"
	}
	return "null"
}

// maxNameLen limits the length of a user or group name.
const maxNameLen = 512

// resolveUser sets the subject and groups of p from the claims.
func (i *issuer) resolveUser(claims []byte, p *VerifiedToken) error {
	claims, unverified, err := dropUnverifiedEmail(claims)
	if err != nil {
		return errInvalidToken("malformed", "cannot parse the token's claims; get a new token from the issuer")
	}
	scope := filter.Claims(claims)
	user, err := i.user.Eval(scope)
	switch {
	case err != nil:
		return errInvalidToken("user", "issuer %s: the user expression (%s) failed for this token: %s", i.name, i.user, errs.As(err).Message)
	case unverified != "" && user.Text == "" && strings.Contains(i.user.String(), "email"):
		return errInvalidToken("user", "issuer %s identifies users by %s, but the token does not have email_verified: true (it is %s); verify the address or use another claim", i.name, i.user, unverified)
	case user.Kind != filter.None && user.Kind != filter.Text && user.Kind != filter.Number:
		return errInvalidToken("user", "issuer %s identifies users by %s, which is %s in this token, but must be a string or a number; change the user expression", i.name, i.user, typeOf(user))
	case user.Text == "":
		return errInvalidToken("user", "issuer %s identifies users by %s, which is missing from the token; configure the provider to include it, or change the user expression", i.name, i.user)
	case !isName(user.Text):
		return errInvalidToken("user", "issuer %s: %s is not a valid user name: it exceeds %d bytes or contains non-printable characters", i.name, i.user, maxNameLen)
	}
	p.Subject = "user:" + i.name + "/" + user.Text
	return i.resolveGroups(claims, scope, p)
}

// resolveGroups sets the groups of p. It rejects a token whose groups are uncertain, because a group may be blocked.
func (i *issuer) resolveGroups(claims []byte, scope *filter.Scope, p *VerifiedToken) error {
	if i.groups == nil {
		return nil
	}
	if strings.Contains(i.groups.String(), "groups") && groupsOmitted(claims) {
		return errInvalidToken("groups", "the provider omitted the groups claim because %s is in too many groups; use app roles (groups: claims.roles), or configure the provider to include only groups assigned to this application", p.Subject)
	}
	groups, err := i.groups.Eval(scope)
	if err != nil {
		return errInvalidToken("groups", "issuer %s: the groups expression (%s) failed for this token: %s", i.name, i.groups, errs.As(err).Message)
	}
	for _, g := range elements(groups) {
		switch {
		case g.Kind != filter.Text && g.Kind != filter.Number:
			return errInvalidToken("groups", "issuer %s: %s must be a list of names, but has %s in place of a name in this token; change the groups expression", i.name, i.groups, typeOf(g))
		case !isName(g.Text):
			return errInvalidToken("groups", "issuer %s: %s must be a list of names, but a name in this token is empty, exceeds %d bytes or contains non-printable characters", i.name, i.groups, maxNameLen)
		}
		p.Groups = append(p.Groups, "group:"+i.name+"/"+g.Text)
	}
	switch groups.Kind {
	case filter.None, filter.Null:
		p.groupsNote = fmt.Sprintf("the caller has no groups, because %s is %s in the token", i.groups, typeOf(groups))
	case filter.Text, filter.Number:
		p.groupsNote = fmt.Sprintf("the caller's only group is %q, because %s is %s in the token, not a list", p.Groups[0], i.groups, typeOf(groups))
	}
	return nil
}

// isName reports whether s is a valid user or group name. It allows all Unicode spaces, and the zero-width joiners that
// Persian, Indic scripts and emoji need.
func isName(s string) bool {
	invalid := func(r rune) bool { return !unicode.IsGraphic(r) && !unicode.Is(unicode.Join_Control, r) }
	return s != "" && len(s) <= maxNameLen && !strings.ContainsFunc(s, invalid)
}

// dropUnverifiedEmail returns the claims without the email claim, unless the provider has verified the address. If
// it drops the claim, unverified describes the claim email_verified.
func dropUnverifiedEmail(claims []byte) (_ []byte, unverified string, err error) {
	all := map[string]json.RawMessage{}
	if err := json.Unmarshal(claims, &all); err != nil {
		return nil, "", err
	}
	if _, exists := all["email"]; !exists {
		return claims, "", nil
	}
	switch v := all["email_verified"]; string(v) {
	case "true", `"true"`:
		return claims, "", nil
	case "":
		unverified = "missing"
	case "false":
		unverified = "false"
	default:
		unverified = jsonType(v)
	}
	delete(all, "email")
	claims, err = json.Marshal(all)
	return claims, unverified, err
}

// groupsOmitted reports whether Entra ID omitted the groups claim, which it does for users in too many groups.
func groupsOmitted(claims []byte) bool {
	var signs struct {
		Has   bool                       `json:"hasgroups"`
		Names map[string]json.RawMessage `json:"_claim_names"`
	}
	_ = json.Unmarshal(claims, &signs)
	_, omitted := signs.Names["groups"]
	return signs.Has || omitted
}
