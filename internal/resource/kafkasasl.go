package resource

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Credentials returns the values that must not appear in errors. Some may be empty.
func (s *KafkaSASL) Credentials() []Text {
	all := []Text{s.Password, s.Token}
	if a := s.AWS; a != nil {
		all = append(all, a.SecretAccessKey, a.SessionToken, a.CredentialsToken)
	}
	return all
}

// isAWSCredential reports whether a field holds a secret access key or a session token.
func isAWSCredential(field string) bool {
	_, name, _ := strings.Cut(field, "sasl.aws.")
	return name == "secret_access_key" || name == "session_token"
}

func (s *KafkaSASL) check(at string, report reportFunc) {
	token, password := s.Token != Text{}, s.Password != Text{}
	byToken, byIAM := s.Mechanism == "OAUTHBEARER", s.Mechanism == "AWS_MSK_IAM"
	switch {
	case byIAM && s.AWS == nil:
		report(at+"aws", "is missing; AWS_MSK_IAM requires an access key or a credentials_url")
	case byIAM && (token || password || s.User != ""):
		report(at+"mechanism", "is AWS_MSK_IAM, which uses only aws; remove user, password and token")
	case byIAM:
		s.AWS.check(at+"aws", report)
	case s.AWS != nil:
		report(at+"aws", "is supported only with AWS_MSK_IAM")
	case byToken && !token:
		report(at+"token", "is missing; OAUTHBEARER requires a token, for example {secret: NAME}")
	case byToken && (password || s.User != ""):
		report(at+"mechanism", "is OAUTHBEARER, which uses only a token; remove user and password")
	case !byToken && (s.User == "" || !password):
		report(at+"mechanism", "is %s, which needs user and password", s.Mechanism)
	case !byToken && token:
		report(at+"token", "is supported only with OAUTHBEARER")
	}
	if len(s.Extensions) > 0 && !byToken {
		report(at+"extensions", "is supported only with OAUTHBEARER")
	}
	for _, name := range slices.Sorted(maps.Keys(s.Extensions)) {
		if !extensionName.MatchString(name) || name == "auth" {
			report(at+"extensions", "has the name %.80q; a name must consist of letters and must not be auth", name)
		} else if !extensionValue.MatchString(s.Extensions[name]) {
			report(at+"extensions."+name, "must be printable ASCII and not empty")
		}
	}
}

// The syntax of SASL extensions, from RFC 7628.
var (
	extensionName  = regexp.MustCompile(`^[A-Za-z]+$`)
	extensionValue = regexp.MustCompile(`^[ -~\t\r\n]+$`)
)

func (a *KafkaAWS) check(at string, report reportFunc) {
	var none Text
	switch byURL := a.CredentialsURL != none; {
	case byURL && (a.AccessKeyID != none || a.SecretAccessKey != none || a.SessionToken != none):
		report(at, "must have either an access key or credentials_url, not both")
	case a.CredentialsToken.Value != "": // RestoreSecrets would keep an inline token when the URL changes
		report(at+".credentials_token", "must refer to a secret: {secret: NAME}")
	case byURL:
		checkURL(report, at+".credentials_url", a.CredentialsURL, "http", "https")
	case a.AccessKeyID == none || a.SecretAccessKey == none:
		report(at, "must have access_key_id and secret_access_key, or credentials_url")
	case a.CredentialsToken != none:
		report(at+".credentials_token", "requires credentials_url")
	}
}
