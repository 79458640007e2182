package node

import (
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/resource"
)

// doorCaller is who shows nothing at a door whose clients have no way to; nil: nobody in particular.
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
