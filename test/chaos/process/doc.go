// Package process runs the gesta binary, kills or signals it under load, and checks that nothing acknowledged is lost or
// applied twice: events, commands, imports, captured changes and delivered rows. It contains only tests.
package process
