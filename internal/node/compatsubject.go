package node

import (
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/resource"
)

// compatIdentity returns the identity assigned to clients that send no credentials to a compatibility listener, or nil
// if none is configured.
func (c *Config) compatIdentity() *authz.Identity {
	if c.CompatSubject == "" {
		return nil
	}
	caller := authz.NewIdentity(c.CompatSubject)
	caller.AuthMethod = "the compat_subject setting"
	return caller
}

func (c *Config) checkCompatSubject() error {
	if c.CompatSubject == "" {
		return nil
	}
	if wrong := resource.CheckSubject(c.CompatSubject); wrong != "" {
		return invalidSetting("compat_subject", "is %.80q, %s", authz.RedactSecrets(c.CompatSubject), wrong)
	}
	return nil
}
