// Package compat tests that the stored data of every release opens, and that programs written against the previous release
// keep working.
//
// testdata has one directory for each release, named after its tag or commit, and recorded from its own source and binary.
// Every release has the following, except for the features that it lacked:
//
//	members.json      the JSON member names of the structs that reach disk, another node or another program
//	folders/          data directories of a stopped node, a killed node and a cluster, with a list of their contents
//	stored.tar.gz     a data directory with resources, tokens, checkpoints, and trimmed, compacted and erased segments
//	stored.json       what the release returned after reopening that directory
//	pending.tar.gz    a data directory with pending timers, undelivered actions, receipts and a mirror that lags
//	pending.json      what the release returned while it completed that work
//	backup.tar.gz     an encrypted backup of that directory, with restore points and an erasure
//	restored-*.json   what the release returned after restoring it
//	views*.tar.gz     a data directory with views, transactions, tags, and tag and posting tables; its backup
//	views*.json       when they were recorded, and what the release returned after reopening and restoring them
//	level9*.tar.gz    a data directory with packed segments, history, claims, an ownership and an audit log; its backup
//	level9-*.json     a past position, and what the release returned after reopening and restoring them
//	level10*.tar.gz   a data directory with a started build's types and views, and an erased owner; its backup
//	level10-*.json    what the release returned after reopening and restoring them
//	summaries*.tar.gz a data directory with a summary; its backup
//	chief-of-state.*  the data of that "gesta as" mode
//	goethe.*          the same, and what a consumer has received
//	checkpoints/      a checkpoint of each kind of source, which the connector's own tests decode
//
// Some releases have further archives, which lack a record that later releases write. Their tests say how they were made.
//
// Only the previous release also has its interfaces:
//
//	api/              a program that uses every exported name of the public packages; it must still compile
//	commands.json     the commands, with their arguments, flags and variables
//	settings.json     settings passed by file, variable and flag, and their effective values
//	session.json      commands and requests to one node, with exit codes, statuses and JSON members; the routes
//	resources.json    the same for resources (with every YAML field), schemas, access control and deletion
//	operations.json   the same for timers, actions, backups and CSV imports
//	level8.json       the same for views, SQL, transactions and append conditions
//	level9.json       the same for history, typed SQL, unique constraints, ownership, auditing and descriptors
//	level10.json      the same for a started build and its views
//	queries.json      the column names, column types and value types of SQL queries on views.tar.gz
//	metrics.json      all metrics, with their labels
//	literals.json     names of peer calls, error reasons, and the variables and protocols of the "gesta as" modes
//	sdk/              the public APIs of the Python, TypeScript and Java SDKs, which "tools/sdk api" checks
//	differences/      the release's SDK tests that "tools/sdk previous" expects to fail, if there are any
//
// A test fails if something is missing or has changed its meaning. Additions are allowed. The wording of messages and help is
// not compared; codes, reasons, member names and exit codes are. To allow a difference, add a line to allowed.txt that names
// its upgrade step in the changelog.
//
// With -previous-release, as in "make test-previous", further tests build that release from the Git history into bin/released.
// They upgrade three nodes under load, and sources, sinks and mirrors on PostgreSQL, MySQL, MariaDB and Kafka. They run the
// release's command line and handlers against the current server. TestBehavior passes expressions, SQL statements, resources
// and HTTP handler responses from the files in grammars to both binaries.
//
// To record a release, add it to releases, extend the scripts with its new features, and run this after tools/servers:
//
//	make baseline RELEASE=TAG
//
// Then delete the interfaces of the release before it, and the lines of allowed.txt that no test needs. Scripts are played
// several times, and values that differ between runs are recorded as placeholders (…). Do not record a release again to make a
// test pass.
package compat
