// Package doctest checks the documentation against the product. It contains only tests.
//
// The "console" blocks in README.md, docs and examples are run from top to bottom against the real binary, in a new
// directory for each page. Their lines have these meanings:
//
//	$ COMMAND              runs in a shell; must exit with 0, or with N if followed by "# exits with N"
//	> MORE                 continues the previous command
//	$ gesta serve …        starts the page's node, which runs until ^C or the end of the page
//	$ env … gesta as …     the same, in a compatibility mode
//	$ gesta serve … &      starts an additional node without waiting for it to be ready
//	$ go run ./examples/… serve   starts a handler, which runs until the end of the page
//	$ gesta dev …          starts the page's cluster, which runs until ^C or the end of the page
//	$ gesta cluster status   is repeated until its output matches, because nodes report their health periodically
//	$ gesta status         the same
//	dev> LINE              is typed into gesta dev, and completes before the next step
//	^C                     interrupts the previous command, once its output has appeared, if it has --follow;
//	                       otherwise interrupts the node, or the cluster if there is no node
//	anything else          is the expected output; if there is none, the output is not compared
//
// In expected output, … matches any text within a line, or any number of lines if it is alone on a line. The ports
// 7070, 7080 and 7090, and the three after each, are replaced with free ports. localhost:5432 is replaced with a
// PostgreSQL server started for the page, and /mnt/backup with a path in its directory. A block after the comment
// <!-- file: NAME --> is saved as that file. The comment <!-- run: COMMAND --> runs a hidden command that stands in for
// the reader's application, such as cosbank for Chief of State.
//
// The tests also check that relative links resolve, that Go snippets and the recipes in Python and TypeScript are part
// of a tested program, and that the metrics, flags and runbook entries used in deploy/ exist. The paths and anchors
// that the source names must resolve too.
package doctest
