package event

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// OwnerRecordPrefix starts the keys of the streams in OwnerErasures that hold an owner's newest request.
const OwnerRecordPrefix = "owner/"

// OwnerRequest is what a restore needs to repeat the erasure of an owner. Its JSON encoding is stored in backups.
type OwnerRequest struct {
	Ownership string    `json:"ownership"`
	Owner     string    `json:"owner"`
	Requested time.Time `json:"requested"`
	// Ended is when the search finished, or zero if it has not.
	Ended time.Time `json:"ended,omitzero"`
	// Subject is the requester. It is empty unless an audit resource existed.
	Subject string        `json:"subject,omitempty"`
	Topics  []OwnerSearch `json:"topics"`
}

// OwnerSearch is an entry of an ownership at the time of a request.
type OwnerSearch struct {
	Topic     string   `json:"topic"`
	Owners    []string `json:"owners,omitempty"`
	TagPrefix string   `json:"tag_prefix,omitempty"`
}

// Equal reports whether two searches have the same topic and expressions.
func (s OwnerSearch) Equal(other OwnerSearch) bool {
	return s.Topic == other.Topic && s.TagPrefix == other.TagPrefix && slices.Equal(s.Owners, other.Owners)
}

// Name returns the ownership and the owner, separated by a slash.
func (q *OwnerRequest) Name() string { return q.Ownership + "/" + q.Owner }

// ParseOwnerRequest extracts the request from an event that package ownership has written to OwnerErasures. It returns
// nil for an event that has none.
func ParseOwnerRequest(r *eventwire.Recorded) (*OwnerRequest, error) {
	if !strings.HasPrefix(r.Key, OwnerRecordPrefix) {
		return nil, nil
	}
	var record struct {
		Ownership, Owner string
		Request          struct {
			Time, Ended time.Time
			Subject     string
			Searches    []OwnerSearch
			Finished    bool
		}
	}
	if err := json.Unmarshal(r.Data, &record); err != nil {
		return nil, errs.New(errs.Corrupt, "cannot decode the event at offset %d of %s: %w", r.Offset, OwnerErasures, err)
	}
	stored := &record.Request
	q := &OwnerRequest{
		Ownership: record.Ownership, Owner: record.Owner,
		Requested: stored.Time, Subject: stored.Subject, Topics: stored.Searches,
	}
	if stored.Finished {
		q.Ended = stored.Ended
		if q.Ended.IsZero() { // release 0.5 does not store it
			q.Ended = r.RecordedTime.UTC()
		}
	}
	return q, nil
}
