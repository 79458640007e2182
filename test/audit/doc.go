// Package audit tests the callers of events and the audit log on complete nodes. It contains only tests.
package audit
