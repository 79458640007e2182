// Package sqlsinktest is the conformance suite for the dialects of the SQL sink. Run checks the behavior that must be
// the same on every database. Worker and the other helpers also serve the tests that are specific to one dialect.
package sqlsinktest
