package node

import (
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/resource"
)

// compatIdentity returns the identity assigned to clients that send no credentials to a compatibility listener, or nil
// if none is configured.
func (c *Config) compatIdentity() *authz.Identity {
	if c.DoorCaller == "" {
		return nil
	}
	caller := authz.Named(c.DoorCaller)
	caller.By = "the compat_subject setting"
	return caller
}

func (c *Config) checkCompatSubject() error {
	if c.DoorCaller == "" {
		return nil
	}
	if wrong := resource.CheckSubject(c.DoorCaller); wrong != "" {
		return invalidSetting("compat_subject", "is %.80q, %s", c.DoorCaller, wrong)
	}
	return nil
}
