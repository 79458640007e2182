package meta

import (
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

func TestBackupRequiresFeatureLevel(t *testing.T) {
	c := command{ApplyResources: &resource.ChangeSet{Items: []resource.Item{{Kind: resource.KindBackup, Name: "offsite"}}}}
	if level, _ := c.requiredLevel(); level != FeatureMirrors {
		t.Errorf("a backup requires level %d, want %d", level, FeatureMirrors)
	}
}
