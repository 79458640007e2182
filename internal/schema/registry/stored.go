package registry

import (
	"bytes"
	"encoding/json"

	"github.com/gesta-db/gesta/internal/resource"
)

// KeepStored returns a declaration with the stored definition if pruning its descriptors yields d, which must be a
// result of Complete. Otherwise, it returns d.
func KeepStored(d *resource.Declaration, stored *resource.Resource) *resource.Declaration {
	spec, err := stored.Schema()
	if err != nil {
		return d
	}
	kept, err := d.WithBody(spec)
	if err != nil {
		return d
	}
	c := completion{decl: d}
	for name, v := range spec.Versions {
		if v.Descriptors != "" {
			c.descriptors("versions."+name+".descriptors", &v)
			spec.Versions[name] = v
		}
	}
	if pruned, err := json.Marshal(spec); err != nil || !bytes.Equal(pruned, d.Spec) {
		return d
	}
	return kept
}
