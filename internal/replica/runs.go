package replica

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

// A run is one incarnation of a replica, from Open to Close, and has a random ID. The directory records the IDs of its
// own runs and of the newest run of every peer in the file "openings". A directory that lacks a run that a peer
// remembers is a stale copy; see stale.go.
//
//	file = two slots, written alternately, each of runSlotBytes bytes:
//	crc32c of the rest u32 | seq u64 | voted u64 | since u32 |
//	past: count u32, run ID u64 … | peers: count u32, (replica u64, run ID u64) …
const (
	runsFileName = "openings"
	runSlotBytes = 8192
	// maxPastRuns and maxPeers keep the data within a slot. If a peer was away for more runs than that, its claim is
	// trusted, and this replica catches up like a stale copy.
	maxPastRuns = 700
	maxPeers    = 128
)

// runHistory is the content of the file "openings". It is shared by value, so clone it before modifying it.
type runHistory struct {
	seq uint64 // incremented on every save; selects the slot
	// past lists the IDs of this directory's runs, oldest first. The last is the current one.
	past []uint64
	// staleRuns is the number of runs since, and including, the one that detected a stale copy. It is 0 if the
	// directory is not stale or has caught up.
	staleRuns int
	// lastVoteTerm is the last term in which the replica may have cast a forgotten vote. It votes only in later terms.
	lastVoteTerm uint64
	// peers maps each peer to the ID of its newest run.
	peers map[uint64]uint64
}

// clone returns a copy that shares no memory with o.
func (o runHistory) clone() runHistory {
	o.past, o.peers = slices.Clone(o.past), maps.Clone(o.peers)
	return o
}

// recent returns the runs since the stale copy was detected. Everything acknowledged in them is stored.
func (o *runHistory) recent() []uint64 { return o.past[len(o.past)-o.staleRuns:] }

// begin adds the ID of a new run, which becomes the current one.
func (o *runHistory) begin(runID uint64) {
	o.past = append(o.past, runID)
	if o.staleRuns > 0 {
		o.staleRuns++
	}
	if n := len(o.past); n > maxPastRuns {
		o.past = slices.Delete(o.past, 0, n-maxPastRuns)
		o.staleRuns = min(o.staleRuns, maxPastRuns)
	}
}

// addForgotten adds a run that the directory did not record, and marks the directory as stale from the current run on.
func (o *runHistory) addForgotten(runID uint64) {
	o.staleRuns = max(o.staleRuns, 1)
	o.past = slices.Insert(o.past, len(o.past)-o.staleRuns, runID)
}

// recordPeer records the ID of a peer's newest run.
func (o *runHistory) recordPeer(peer, runID uint64) {
	if _, ok := o.peers[peer]; !ok && len(o.peers) >= maxPeers {
		clear(o.peers) // only with heavy membership churn; a stale copy may go undetected
	}
	o.peers[peer] = runID
}

// encode returns the history as one slot, including its checksum.
func (o *runHistory) encode() []byte {
	p := binary.LittleEndian.AppendUint64(make([]byte, 4, runSlotBytes), o.seq)
	p = binary.LittleEndian.AppendUint64(p, o.lastVoteTerm)
	p = binary.LittleEndian.AppendUint32(p, uint32(o.staleRuns))
	p = binary.LittleEndian.AppendUint32(p, uint32(len(o.past)))
	for _, runID := range o.past {
		p = binary.LittleEndian.AppendUint64(p, runID)
	}
	p = binary.LittleEndian.AppendUint32(p, uint32(len(o.peers)))
	for _, id := range slices.Sorted(maps.Keys(o.peers)) {
		p = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(p, id), o.peers[id])
	}
	p = p[:runSlotBytes]
	binary.LittleEndian.PutUint32(p, crc32.Checksum(p[4:], castagnoli))
	return p
}

// decodeRuns decodes one slot, or returns false if it is corrupt.
func decodeRuns(p []byte) (o runHistory, ok bool) {
	if len(p) != runSlotBytes || binary.LittleEndian.Uint32(p) != crc32.Checksum(p[4:], castagnoli) {
		return o, false
	}
	o.seq, o.lastVoteTerm = binary.LittleEndian.Uint64(p[4:]), binary.LittleEndian.Uint64(p[12:])
	o.staleRuns, p = int(binary.LittleEndian.Uint32(p[20:])), p[24:]
	past := int(binary.LittleEndian.Uint32(p))
	if p = p[4:]; past > maxPastRuns || o.staleRuns > past {
		return o, false
	}
	for range past {
		o.past, p = append(o.past, binary.LittleEndian.Uint64(p)), p[8:]
	}
	peers := int(binary.LittleEndian.Uint32(p))
	if p = p[4:]; peers > maxPeers {
		return o, false
	}
	o.peers = make(map[uint64]uint64, peers)
	for range peers {
		o.peers[binary.LittleEndian.Uint64(p)], p = binary.LittleEndian.Uint64(p[8:]), p[16:]
	}
	return o, true
}

// loadRuns reads the run history. The result is empty if the directory was last used by a version without the file, or
// if both slots are corrupt. Peers that remember a run then treat the directory as a stale copy.
func loadRuns(fsys vfs.FS, dir string) (o runHistory, err error) {
	o.peers = map[uint64]uint64{}
	f, err := fsys.Open(filepath.Join(dir, runsFileName))
	if errors.Is(err, fs.ErrNotExist) {
		return o, nil
	}
	if err != nil {
		return o, err
	}
	defer f.Close()
	b := make([]byte, runSlotBytes)
	for at := int64(0); at < 2*runSlotBytes; at += runSlotBytes {
		n, _ := f.ReadAt(b, at)
		if slot, ok := decodeRuns(b[:n]); ok && slot.seq >= o.seq {
			o = slot
		}
	}
	return o, nil
}

// saveRuns durably writes the run history. A crash during the write leaves the previous content.
func saveRuns(fsys vfs.FS, dir string, o runHistory) error {
	name := filepath.Join(dir, runsFileName)
	f, err := fsys.Open(name)
	created := errors.Is(err, fs.ErrNotExist)
	if created {
		f, err = fsys.Create(name)
	}
	if err != nil {
		return err
	}
	if created { // allocate both slots now, so that later writes succeed on a full disk
		_, err = f.WriteAt(make([]byte, 2*runSlotBytes), 0)
	}
	if err == nil {
		_, err = f.WriteAt(o.encode(), int64(o.seq%2)*runSlotBytes)
	}
	if err == nil {
		err = f.SyncData()
	}
	if err = errors.Join(err, f.Close()); err == nil && created {
		err = fsys.SyncDir(dir)
	}
	return err
}

// VerifyRunHistory checks both slots of the file "openings", which holds the run history. A missing file is not an
// error, because earlier versions did not write one.
func VerifyRunHistory(fsys vfs.FS, dir string) error {
	name := filepath.Join(dir, runsFileName)
	f, err := fsys.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	b := make([]byte, runSlotBytes)
	for at := int64(0); at < 2*runSlotBytes; at += runSlotBytes {
		n, _ := f.ReadAt(b, at)
		if _, ok := decodeRuns(b[:n]); !ok && (n < runSlotBytes || slices.ContainsFunc(b, func(c byte) bool { return c != 0 })) {
			return errs.New(errs.Corrupt, "file %s stores the replica's startup history twice, and at least one copy is corrupt; start the node. It uses the intact copy; if there is none, it treats the replica as stale and catches up from its peers", name).
				With("file", name).With("offset", strconv.FormatInt(at, 10))
		}
	}
	return nil
}

// current returns the ID of the current run, or 0 if it could not be saved.
func (o *runHistory) current() uint64 {
	if n := len(o.past); n > 0 {
		return o.past[n-1]
	}
	return 0
}
