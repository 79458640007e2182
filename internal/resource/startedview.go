package resource

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// A started view is one build's definition of a view. It is stored as NAME@HASH, so equal definitions share a table, and
// none ever changes. Statements and access rules use NAME, the plain name.

// hashDigits is the number of hexadecimal digits in HASH.
const hashDigits = 12

// PlainViewName returns the name of a view without the hash that a started view has.
func PlainViewName(stored string) string {
	plain, hash, _ := strings.Cut(stored, "@")
	if len(hash) != hashDigits || strings.Trim(hash, "0123456789abcdef") != "" {
		return stored
	}
	return plain
}

// IsStartedView reports whether the name of a view has the form NAME@HASH.
func IsStartedView(name string) bool { return PlainViewName(name) != name }

func (d *Declaration) isStartedView() bool { return d.Kind == KindView && IsStartedView(d.Name) }

// AsStartedView returns a copy of a view's declaration with its stored name. The name must be the same in every release,
// or an upgrade would rebuild all views, so it does not depend on the order of the fields in Spec.
func (d *Declaration) AsStartedView() (*Declaration, error) {
	decoder := json.NewDecoder(bytes.NewReader(d.Spec))
	decoder.UseNumber()
	var fields map[string]any
	if err := decoder.Decode(&fields); err != nil {
		return nil, fmt.Errorf("cannot decode view %s: %w", d.Name, err)
	}
	sorted, err := json.Marshal(fields)
	if err != nil {
		return nil, fmt.Errorf("cannot encode view %s: %w", d.Name, err)
	}
	sum := sha256.Sum256(sorted)
	started := *d
	started.Name = PlainViewName(d.Name) + "@" + hex.EncodeToString(sum[:])[:hashDigits]
	started.PreviousName = ""
	return &started, nil
}

// checkStartedView rejects a file that edits or renames a started view. An exported one can be applied as it is.
func (d *Declaration) checkStartedView(report reportFunc) {
	if d.Kind != KindView {
		return
	}
	if IsStartedView(d.PreviousName) || (d.isStartedView() && d.PreviousName != "") {
		report("was", "cannot rename a build's own view; rename it in the application's resources, without was")
	}
	if !d.isStartedView() {
		return
	}
	if started, err := d.AsStartedView(); err != nil || started.Name != d.Name {
		report("name", "belongs to a build's own definition of view %s, which cannot be edited; "+
			"edit the application's resources and start it again, or choose a name without @", PlainViewName(d.Name))
	}
}

// FormatTables returns the value with which queries select some started views.
func FormatTables(stored []string) string {
	return strings.Join(slices.Sorted(slices.Values(stored)), ",")
}

// ParseTables returns the stored names in a result of FormatTables, by their plain names.
func ParseTables(tables string) (map[string]string, error) {
	if tables == "" {
		return nil, nil
	}
	names := map[string]string{}
	for stored := range strings.SplitSeq(tables, ",") {
		plain := PlainViewName(stored)
		isValid := plain != stored && names[plain] == "" && CheckName(KindView, stored) == nil
		if !isValid || len(names) == MaxApplyResources {
			return nil, errs.New(errs.Invalid, "tables is malformed at %.60q; pass the value from StartBuild unchanged, or omit it",
				stored).With("field", "tables")
		}
		names[plain] = stored
	}
	return names, nil
}
