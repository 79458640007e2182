package client

import (
	"context"
	"time"
)

// This file contains the former names of renamed identifiers. They remain so that existing programs compile.

// SchemaMisfit is the former name of [SchemaViolation].
//
// Deprecated: Use [SchemaViolation].
type SchemaMisfit = SchemaViolation

// KeepHolder is the former name of [RetentionHold].
//
// Deprecated: Use [RetentionHold].
type KeepHolder = RetentionHold

// TopicKeep is the former name of [TopicRetention].
//
// Deprecated: Use [TopicRetention].
type TopicKeep = TopicRetention

// ShardKeep is the former name of [ShardRetention].
//
// Deprecated: Use [ShardRetention].
type ShardKeep = ShardRetention

// AtOnce is the former name of [Immediately].
//
// Deprecated: Use [Immediately].
func AtOnce() ApplyOption { return Immediately() }

// CloseAccess is the former name of [Client.EnableAccessControl].
//
// Deprecated: Use [Client.EnableAccessControl].
func (c *Client) CloseAccess(ctx context.Context, since time.Duration, force bool) (silent []string, err error) {
	return c.EnableAccessControl(ctx, since, force)
}

// OpenAccess is the former name of [Client.DisableAccessControl].
//
// Deprecated: Use [Client.DisableAccessControl].
func (c *Client) OpenAccess(ctx context.Context) (silent []string, err error) {
	return c.DisableAccessControl(ctx)
}
