package resource

import "github.com/gesta-db/gesta/internal/base/errs"

// The limits on a ChangeSet. It is a single entry in the meta group's log, and blocks the group while it is
// validated.
const (
	MaxApplyBytes     = 1 << 20
	MaxApplyResources = 1000
	// maxTextBytes limits the total size of the files in one apply, including comments.
	maxTextBytes = 4 << 20
)

// CheckSize returns an error if the application exceeds a limit.
func (a *ChangeSet) CheckSize() error {
	if n := len(a.Items); n > MaxApplyResources {
		return errs.New(errs.TooLarge, "the request has %d resources; at most %d can be applied at once, which is a fixed limit; apply them in parts", n, MaxApplyResources).
			With("limit", "apply_resources")
	}
	size, places := 0, 0
	for i := range a.Items {
		d := &a.Items[i]
		size += len(d.Spec)
		places += len(d.From)
		for _, scope := range d.Scopes {
			places += len(scope.From)
		}
	}
	if size > MaxApplyBytes {
		return errs.New(errs.TooLarge, "the resources have %d bytes; at most %d can be applied at once, which is a fixed limit; apply them in parts", size, MaxApplyBytes).
			With("limit", "apply_bytes")
	}
	if places > MaxApplyBytes {
		return errs.New(errs.TooLarge, "the subscriptions' starting positions total %d bytes, above the fixed limit of %d bytes per apply; apply them in parts", places, MaxApplyBytes).
			With("limit", "apply_bytes")
	}
	return nil
}

// checkText rejects oversized files before they are parsed.
func checkText(files []File) error {
	total, indicators := 0, 0
	for _, f := range files {
		total += len(f.Text)
		indicators += countIndicators(f.Text)
	}
	if total > maxTextBytes {
		return errs.New(errs.TooLarge, "the files have %d bytes; at most %d can be applied at once, which is a fixed limit; apply them in parts", total, maxTextBytes).
			With("limit", "apply_text_bytes")
	}
	if indicators > maxIndicators {
		return errs.New(errs.TooLarge, "the files have about %d YAML values; at most %d can be applied at once, "+
			"which is a fixed limit; apply them in parts", indicators, maxIndicators).With("limit", "apply_values")
	}
	return nil
}
