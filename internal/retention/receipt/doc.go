// Package receipt computes erasure receipts.
package receipt
