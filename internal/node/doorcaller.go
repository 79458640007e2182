package node

import (
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/resource"
)

// compatIdentity returns the identity assigned to clients that send no credentials to a compatibility listener, or nil
// if none is configured.
func (c *Config) doorCaller() *authz.Identity {
	if c.DoorCaller == "" {
		return nil
	}
	who := authz.Named(c.DoorCaller)
	who.By = "the compat_subject setting"
	return who
}

func (c *Config) checkDoorCaller() error {
	if c.DoorCaller == "" {
		return nil
	}
	if wrong := resource.CheckSubject(c.DoorCaller); wrong != "" {
		return refuse("compat_subject", "is %.80q, %s", c.DoorCaller, wrong)
	}
	return nil
}
