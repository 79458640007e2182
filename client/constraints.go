package client

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// NotUnique is the rejection code of a command that violates a unique constraint. The detail "constraint" has its name.
const NotUnique = "not_unique"

// ConstraintStatus is the status of a unique constraint.
type ConstraintStatus struct {
	Name  string `json:"name"`
	Topic string `json:"topic"`
	// State is building, valid, violated or unknown. Reason explains why the constraint cannot become valid now.
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// CheckedEntities is the number of entities that the current or latest build has checked.
	CheckedEntities uint64 `json:"checked_entities"`
	// FailedEntities is the number of entities whose value cannot be computed.
	FailedEntities uint64 `json:"failed_entities"`
	// FailedKeys lists the first keys of those entities, and Duplicates the first groups of keys that share a value.
	// They are empty unless the caller may read the topic.
	FailedKeys []string   `json:"failed_keys,omitempty"`
	Duplicates [][]string `json:"duplicates,omitempty"`
	// Warnings describes conflicts between the constraint and the declared types, such as a field that a build lacks.
	Warnings []string `json:"warnings,omitempty"`
}

// Constraints returns the status of the named unique constraint, or of all if name is empty. Errors: CodeNotFound.
func (c *Client) Constraints(ctx context.Context, name string) (all []ConstraintStatus, err error) {
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.ListConstraintsResponse, error) {
		return gestav1.NewConstraintsClient(conn).ListConstraints(ctx, &gestav1.ListConstraintsRequest{Name: name})
	})
	for _, s := range m.GetConstraints() {
		status := ConstraintStatus{
			Name: s.GetName(), Topic: s.GetTopic(), State: s.GetState(), Reason: s.GetReason(),
			CheckedEntities: s.GetCheckedEntities(), FailedEntities: s.GetFailedEntities(), FailedKeys: s.GetFailedKeys(),
			Warnings: s.GetWarnings(),
		}
		for _, group := range s.GetDuplicates() {
			status.Duplicates = append(status.Duplicates, group.GetKeys())
		}
		all = append(all, status)
	}
	return all, err
}
