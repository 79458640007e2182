//go:build unix

package s3_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/objectstest"
	"github.com/gesta-db/gesta/internal/backup/objects/s3"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/test/servers"
)

func TestRealServer(t *testing.T) {
	server, err := servers.StartS3()
	servers.Require(t, err)
	t.Cleanup(server.Stop)
	config := s3.Config{Endpoint: server.Endpoint, Bucket: server.Bucket, AccessKeyID: server.AccessKeyID, SecretAccessKey: server.SecretAccessKey}

	t.Run("Conformance", func(t *testing.T) {
		stores := 0
		objectstest.Run(t, func(t *testing.T) objects.Store {
			c := config
			stores++
			c.Prefix = fmt.Sprintf("/Team A/%d/", stores)
			return open(t, c)
		})
	})
	t.Run("WrongSecret", func(t *testing.T) {
		c := config
		c.Region, c.SecretAccessKey = server.Region, "not-the-secret"
		_, err := open(t, c).Get(t.Context(), "a")
		if errs.CodeOf(err) != errs.Forbidden || strings.Contains(err.Error(), c.SecretAccessKey) {
			t.Errorf("Get = %v, want forbidden without the secret", err)
		}
	})
	t.Run("MissingBucket", func(t *testing.T) {
		c := config
		c.Bucket = "missing"
		if _, err := open(t, c).Get(t.Context(), "a"); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("Get = %v, want invalid", err)
		}
	})
}
