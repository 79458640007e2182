package kafka

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/gesta-db/gesta/internal/resource"
)

// loginMessage connects to a mock broker that accepts every login, and returns the client's last SASL message.
func loginMessage(t *testing.T, login *resource.KafkaSASL, reply string) string {
	t.Helper()
	var last atomic.Value
	mock := &fakeBroker{handlers: map[kmsg.Key]func([]byte) kmsg.Response{
		kmsg.SASLHandshake: func([]byte) kmsg.Response { return kmsg.NewPtrSASLHandshakeResponse() },
		kmsg.SASLAuthenticate: func(body []byte) kmsg.Response {
			last.Store(string(body[4:])) // after the length
			return &kmsg.SASLAuthenticateResponse{SASLAuthBytes: []byte(reply)}
		},
	}}
	if err := mock.start(t, login).Reach(t.Context()); err != nil {
		t.Fatal(err)
	}
	return last.Load().(string)
}

func TestOAuthExtensions(t *testing.T) {
	got := loginMessage(t, &resource.KafkaSASL{
		Mechanism: "OAUTHBEARER", Token: resource.Text{Value: "jwt"}, Extensions: map[string]string{"logicalCluster": "lkc-1", "identityPoolId": "pool-2"},
	}, "")
	if want := "n,,\x01auth=Bearer jwt\x01identityPoolId=pool-2\x01logicalCluster=lkc-1\x01\x01"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestIAMLogin(t *testing.T) {
	t.Setenv("AWS_REGION", "eu-west-1") // the mock's host name has no region
	var fetches atomic.Int32
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if fetches.Add(1); r.Header.Get("Authorization") != "pod" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		fmt.Fprint(w, `{"AccessKeyId":"ID","SecretAccessKey":"secret","Token":"session","Expiration":"2999-01-01T00:00:00Z"}`)
	}))
	defer endpoint.Close()
	for _, aws := range []resource.KafkaAWS{
		{AccessKeyID: resource.Text{Value: "ID"}, SecretAccessKey: resource.Text{Value: "secret"}, SessionToken: resource.Text{Value: "session"}},
		{CredentialsURL: resource.Text{Value: endpoint.URL}, CredentialsToken: resource.Text{Value: "pod"}},
	} {
		message := loginMessage(t, &resource.KafkaSASL{Mechanism: "AWS_MSK_IAM", AWS: &aws}, "{}")
		var got map[string]string
		if err := json.Unmarshal([]byte(message), &got); err != nil {
			t.Fatal(err)
		}
		scope := got["x-amz-credential"]
		if !strings.HasPrefix(scope, "ID/") || !strings.HasSuffix(scope, "/eu-west-1/kafka-cluster/aws4_request") ||
			got["x-amz-security-token"] != "session" || got["x-amz-signature"] == "" || strings.Contains(message, "secret") {
			t.Errorf("unexpected login message %s", message)
		}
	}
	if n := fetches.Load(); n != 1 {
		t.Errorf("credentials were fetched %d times, want 1", n)
	}
}

// TestCredentialsEndpointErrors checks that a redirect is not followed and that errors do not quote the response.
func TestCredentialsEndpointErrors(t *testing.T) {
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/moved" {
			http.Redirect(w, r, "/partial", http.StatusFound)
			return
		}
		fmt.Fprint(w, `{"SecretAccessKey":"hunter2"}`)
	}))
	defer endpoint.Close()
	for path, want := range map[string]string{"/moved": "HTTP status 302", "/partial": "not a JSON object with AccessKeyId"} {
		login := &resource.KafkaSASL{AWS: &resource.KafkaAWS{CredentialsURL: resource.Text{Value: endpoint.URL + path}}}
		c := &Cluster{config: &resource.KafkaCluster{SASL: login}, resolveSecret: func(of resource.Text) (string, error) { return of.Value, nil }}
		if _, err := c.awsAuth(t.Context()); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q", path, err, want)
		}
	}
}

func TestTemporaryCredentialsAreRenewed(t *testing.T) {
	var cache awsCache
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, step := range []struct {
		minute        int
		offered, want string // empty for an error
	}{{0, "a", "a"}, {30, "b", "a"}, {56, "", "a"}, {57, "c", "c"}, {117, "", ""}, {118, "d", "d"}} {
		now := start.Add(time.Duration(step.minute) * time.Minute)
		got, err := cache.get(now, func() (awsCredentials, error) {
			if step.offered == "" {
				return awsCredentials{}, errors.New("unavailable")
			}
			return awsCredentials{AccessKeyID: step.offered, Expiration: now.Add(time.Hour)}, nil
		})
		if got.AccessKeyID != step.want || (err != nil) != (step.want == "") {
			t.Errorf("minute %d: got %q, %v, want %q", step.minute, got.AccessKeyID, err, step.want)
		}
	}
}

// TestUnknownSettings checks that a topic can be described although its settings cannot.
func TestUnknownSettings(t *testing.T) {
	for reply, want := range map[*kerr.Error]error{
		nil:                           ErrSettingsUnsupported, // the broker does not advertise the request
		kerr.UnsupportedVersion:       ErrSettingsUnsupported,
		kerr.TopicAuthorizationFailed: ErrSettingsDenied,
		kerr.UnknownServerError:       kerr.UnknownServerError,
	} {
		mock := &fakeBroker{topics: []string{"t"}}
		if reply != nil {
			mock.handlers = map[kmsg.Key]func([]byte) kmsg.Response{kmsg.DescribeConfigs: func([]byte) kmsg.Response {
				return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{
					{ErrorCode: reply.Code, ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t"},
				}}
			}}
		}
		got, err := mock.start(t, nil).Topic(t.Context(), "t")
		if err != nil || got == nil || got.Partitions != 1 || got.Settings != nil || !errors.Is(got.SettingsErr, want) {
			t.Errorf("reply %v: got %+v, %v, want the reason %v", reply, got, err, want)
		}
	}
}
