package resource

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// KafkaSASL holds the SASL credentials for Kafka connections.
type KafkaSASL struct {
	// Mechanism is the SASL mechanism.
	Mechanism string `json:"mechanism" enum:"PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER,AWS_MSK_IAM"`
	// User is the user name, required with PLAIN and SCRAM.
	User string `json:"user,omitempty"`
	// Password is the password, required with PLAIN and SCRAM and preferably given as a secret. Gesta reads it again on
	// every login.
	Password Text `json:"password,omitzero"`
	// Token is the token, required with OAUTHBEARER. It is read on every login, so a secret file can be rotated.
	Token Text `json:"token,omitzero"`
	// Extensions holds the SASL extensions that are sent with an OAUTHBEARER token, such as Confluent Cloud's
	// `logicalCluster` and `identityPoolId`.
	Extensions map[string]string `json:"extensions,omitempty"`
	// AWS holds the credentials, required with AWS_MSK_IAM.
	AWS *KafkaAWS `json:"aws,omitempty"`
}

// KafkaAWS holds either an AWS access key or the endpoint that provides one.
type KafkaAWS struct {
	// AccessKeyID is the access key ID. It requires secret_access_key.
	AccessKeyID Text `json:"access_key_id,omitzero"`
	// SecretAccessKey is the secret access key. Like the ID and the session token, it is read on every login.
	SecretAccessKey Text `json:"secret_access_key,omitzero"`
	// SessionToken is the session token of a temporary access key.
	SessionToken Text `json:"session_token,omitzero"`
	// CredentialsURL is an endpoint that returns temporary credentials in the format of Amazon ECS and EKS Pod Identity.
	// It replaces the access key.
	CredentialsURL Text `json:"credentials_url,omitzero"`
	// CredentialsToken is the value of the Authorization header in requests to credentials_url.
	CredentialsToken Text `json:"credentials_token,omitzero"`
}

// Credentials returns the values that must not appear in errors. Some may be empty.
func (s *KafkaSASL) Credentials() []Text {
	all := []Text{s.Password, s.Token}
	if a := s.AWS; a != nil {
		all = append(all, a.SecretAccessKey, a.SessionToken, a.CredentialsToken)
	}
	return all
}

// isAWSCredential reports whether a field holds the secret part of AWS credentials.
func isAWSCredential(field string) bool {
	_, name, _ := strings.Cut(field, "sasl.aws.")
	return name == "secret_access_key" || name == "session_token" || name == "credentials_token"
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
	case byURL:
		checkURL(report, at+".credentials_url", a.CredentialsURL, "http", "https")
	case a.AccessKeyID == none || a.SecretAccessKey == none:
		report(at, "must have access_key_id and secret_access_key, or credentials_url")
	case a.CredentialsToken != none:
		report(at+".credentials_token", "requires credentials_url")
	}
}
