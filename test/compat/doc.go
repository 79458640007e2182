// Package compat tests backward compatibility: programs written against a release keep working, and its stored data
// still opens.
//
// testdata has one directory for each release, named after its tag or commit, and recorded from its own source and
// binary:
//
//	api/            a program that uses every exported name of the public packages; it must still compile
//	commands.json   the commands, with their arguments, flags and variables
//	settings.json   settings passed by file, variable and flag, and their effective values
//	session.json    commands and requests to one node, with exit codes, statuses and JSON members; the routes
//	resources.json  the same for resources (with every YAML field), schemas, access control and deletion
//	operations.json the same for timers, actions, backups, CSV imports and the YAML fields of feature level 6
//	level8.json     the same for views, SQL, transactions, append conditions and the YAML fields of feature level 8
//	level9.json     the same for history, typed SQL, unique constraints, ownership, auditing and descriptors
//	level10.json    the same for a started build, its views and the YAML fields of feature level 10
//	metrics.json    all metrics, with their labels
//	members.json    the JSON member names of the structs that reach disk, another node or another program
//	literals.json   names of peer calls, error reasons, and the variables and protocols of the "gesta as" modes
//	folders/        data directories of a stopped node, a killed node and a cluster, with a list of their contents
//	stored.tar.gz   a data directory with resources, tokens, checkpoints, and trimmed, compacted and erased segments
//	stored.json     what the release returned after reopening that directory
//	pending.tar.gz  a data directory with pending timers, undelivered actions, receipts and a mirror that lags
//	pending.json    what the release returned while it completed that work
//	backup.tar.gz   an encrypted backup of that directory, with restore points and an erasure
//	restored-*.json what the release returned after restoring it
//	views*.tar.gz   a data directory with views, transactions, tags, and tag and posting tables; its backup
//	views*.json     when they were recorded, and what the release returned after reopening and restoring them
//	queries.json    the column names, column types and value types of SQL queries on that directory
//	level9*.tar.gz  a data directory with packed segments, history, claims, an ownership and an audit log; its backup
//	level9-*.json   a past position, and what the release returned after reopening and restoring them
//	level10*.tar.gz a data directory with a started build's types and views, checksums and an erased owner; its backup
//	level10-*.json  what the release returned after reopening and restoring them
//	differences/    the release's SDK tests that "tools/sdk releases" expects to fail, and a patch for those with races
//	sdk/            the public APIs of the Python, TypeScript and Java SDKs, which "tools/sdk api" checks
//	corrected.json  differences that correct a fault: a regular expression for the test's message, and the reason
//
// An early release lacks the files for features that it did not have.
//
// A test fails if something is missing or has changed its meaning. Additions are allowed. The wording of messages and
// help is not compared; codes, reasons, member names and exit codes are. A renamed command or flag passes if its old
// name is still accepted, even if it is hidden. Add a renamed setting to renamedSettings.
//
// The upgrade tests run the release's binary: a rolling upgrade of three nodes under load, sources, sinks and
// mirrors on PostgreSQL, MySQL, MariaDB and Kafka, and the "gesta as" modes. The binary is built from the git history
// and cached in bin/released. Without the history these tests are skipped, or fail in CI. They are also skipped with
// -short, which compiles nothing and checks only the newest release. Each binary takes minutes to compile, so those of
// older releases run only with -older-binaries, in "make test-upgrades". Their recorded files are checked regardless.
//
// TestBehavior needs no recording. It generates expressions, SQL statements, resources and HTTP handler responses from
// the files in grammars, and passes them to the release's binary and to the current one. To correct a wrong result, add
// an entry to corrections, write its upgrade note, and mark the affected productions with their workarounds.
//
// To record a release, add it to releases, extend the scripts with its new features, and run this with PostgreSQL
// installed:
//
//	make baseline RELEASE=TAG
//
// Scripts are played several times, and values that differ between runs are recorded as placeholders (…). Do not
// record a release again to make a test pass.
package compat
