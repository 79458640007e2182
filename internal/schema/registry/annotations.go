package registry

import (
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/schema"
)

// maxIgnored limits the number of ignored keywords and formats that are listed for one version.
const maxIgnored = 20

// Ignored returns a note for each keyword and format that has no effect on validation, because it may be misspelled.
func (c *Schema) Ignored() (notes []string) {
	for _, version := range c.Versions() {
		form, is := c.versions[version].(jsonForm)
		if !is {
			continue
		}
		all := form.Ignored()
		for _, one := range all[:min(len(all), maxIgnored)] {
			notes = append(notes, fmt.Sprintf("version %d: %s %s%s", version, one.Path, one.Reason, spellingHint(one)))
		}
		if len(all) > maxIgnored {
			notes = append(notes, fmt.Sprintf("version %d: %d more keywords or formats have no effect", version, len(all)-maxIgnored))
		}
	}
	return notes
}

// spellingHint suggests a known name only if it is very close, because most unknown names are intended.
func spellingHint(one schema.Ignored) string {
	const maxNameBytes = 64
	for _, known := range one.ValidNames {
		if len(one.Name) <= maxNameBytes && suggest.Distance(strings.ToLower(one.Name), strings.ToLower(known)) <= len(one.Name)/5 {
			return "; did you mean " + known + "?"
		}
	}
	return ""
}
