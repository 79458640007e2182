// Package sqlitetable holds the SQLite types and values that sinks and mirrors share.
package sqlitetable
