package gesta

import (
	"strings"
	"testing"
)

func TestOptionsAcceptFormerSettingNames(t *testing.T) {
	for _, name := range []string{"min_free_disk", "disk_floor"} {
		o := Options{Data: t.TempDir(), Settings: map[string]string{name: "1GiB"}}
		if c, err := o.config(); err != nil || c.MinFreeDisk != 1<<30 {
			t.Errorf("%s: got %d, %v", name, c.MinFreeDisk, err)
		}
	}
	o := Options{Data: t.TempDir(), Settings: map[string]string{"min_free_disk": "1GiB", "disk_floor": "2GiB"}}
	_, err := o.config()
	if err == nil || !strings.Contains(err.Error(), "min_free_disk") || !strings.Contains(err.Error(), "disk_floor") {
		t.Errorf("conflicting values: got %v, want an error that names both settings", err)
	}
}
