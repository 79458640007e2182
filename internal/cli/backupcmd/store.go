package backupcmd

import (
	"strings"

	"github.com/gesta-db/gesta/api/secretfile"
	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/s3"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
)

// S3Option returns the option that enables backups to S3-compatible stores.
func S3Option(secrets redact.Store) node.Option {
	return node.WithS3(func(at *resource.BackupS3) (objects.Store, error) {
		config := s3.Config{Endpoint: at.Endpoint, Region: at.Region, Bucket: at.Bucket, Prefix: strings.Trim(at.Prefix, "/")}
		if name := at.Credentials.Secret; name != "" {
			value, err := secrets.Get(name)
			if err != nil {
				return nil, errs.New(errs.Unavailable, "cannot read the credentials: %w", err)
			}
			if !setS3Credentials(&config, value) {
				return nil, errs.New(errs.Invalid, "secret %s must have the form ACCESS_KEY_ID:SECRET_ACCESS_KEY, optionally followed by :SESSION_TOKEN", name)
			}
		}
		if at.CA != "" {
			var err error
			if config.CA, err = secretfile.Read(at.CA); err != nil {
				return nil, errs.New(errs.Unavailable, "cannot read to.s3.ca: %w", err)
			}
		}
		return s3.New(config)
	})
}

// setS3Credentials parses ACCESS_KEY_ID:SECRET_ACCESS_KEY[:SESSION_TOKEN] into c, and reports whether it is valid.
func setS3Credentials(c *s3.Config, text string) bool {
	var rest string
	c.AccessKeyID, rest, _ = strings.Cut(strings.TrimSpace(text), ":")
	c.SecretAccessKey, c.SessionToken, _ = strings.Cut(rest, ":")
	return c.AccessKeyID != "" && c.SecretAccessKey != ""
}
