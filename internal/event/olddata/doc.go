// Package olddata infers the facts that earlier releases did not record. It is the place for every such inference. Each
// decides only where the record is missing, and stays as long as the data of those releases must open.
//
// The last column names a directory that needs the inference. It is under test/compat/testdata, where 804d742c is
// release 0.5, and 4a624e5a0 is 0.6.
//
//	fact                                record                    inference         recorded directory
//	the times that a recovery has lost  meta.Fork                 ForkTimes         804d742c/forked.tar.gz
//	the cause of a removal              coverage.Record.Removals  RemovedByPolicy   804d742c/removals.tar.gz
//	whether that was a trim             coverage.Record.Removals  Removal           804d742c/removals.tar.gz
//	the update of a row's key           event.KeyLinks            KeyUpdates        804d742c/key-updates.tar.gz
//	a deletion, without a deadline      event.Erasure.Cause       CauseOf           804d742c/stored.tar.gz
//	a deletion, with a deadline         event.Erasure.Cause       IsUnexplained     804d742c/erasures-backup.tar.gz
//	a copy of an erased stream          event.Erasure.Inputs      InputsOf          804d742c/erased-copies.tar.gz
//
// The following inferences need a node's resources or the types of other layers, so they are with their callers:
//
//	fact                                inference                    recorded directory
//	whether an erasure was requested    event.Erasure.IsRequest      804d742c/erasures-backup.tar.gz
//	the input topics of a copy          retention.assumeInputs       804d742c/erased-copies.tar.gz
//	what an owner's search has covered  ownership.coverOldSearch     804d742c/level9.tar.gz
//	the topic of a view in a receipt    ownership.markOldEventViews  4a624e5a0/owner-views.tar.gz
//	whether claims are outdated         constraint.int64TextSuffix   804d742c/constraint.tar.gz
//
// A decoder supplies the default of a field that an old record lacks. That includes the checkpoints of sources, which are in
// each release's directory checkpoints.
//
// Package view/coveragelog finds the times of the imports in 804d742c/imports.tar.gz, with the search that a killed import
// needs too. Nothing is inferred about a source that recorded no spans, as in 804d742c/unrecorded-source.tar.gz; see
// coverage.Uncovered.PrecedesRecords and coverage.Index.CheckTakeovers.
package olddata
