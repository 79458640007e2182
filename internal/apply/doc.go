// Package apply serves the calls by which people declare resources: it judges declarations with all that the cluster knows, and has the
// meta group keep them.
//
// It promises that nothing is written when anything is wrong, that all problems are reported at once, with their files and lines, and that
// a dry run says what an apply would do, by the same code.
//
// A subscription that is new begins where its declaration says, and that is a position in each shard before the call is answered: what is
// appended later goes out, whenever its workers begin.
package apply
