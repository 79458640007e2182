package replica

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"sync"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
)

const (
	stateName  = "hardstate"
	stateMagic = 0x54535447 // "GTST"
	// stateFormat 2 added the past configurations. Format 1 is read as having none.
	stateFormat = 2
	// slotBytes is at least one sector on any disk, so the two copies never share a sector.
	slotBytes = 4096
)

// Conf is the membership of a group.
type Conf struct {
	Voters, Learners, VotersOutgoing, LearnersNext []uint64
	AutoLeave                                      bool
}

// HasMultipleVoters reports whether no voter decides alone, even in one half of a joint configuration. Every committed
// entry is then on at least two replicas.
func (c *Conf) HasMultipleVoters() bool { return len(c.Voters) > 1 && len(c.VotersOutgoing) != 1 }

// HardState is the durable state that is stored outside the log.
type HardState struct {
	Term, Vote uint64
	// MaxLostIndex and MaxLostTerm are the voting restriction: the highest index and term that a truncated batch may
	// have held; see the package comment.
	MaxLostIndex, MaxLostTerm uint64
	// ConfIndex is the entry that created Conf, or 0 for the initial configuration.
	ConfIndex uint64
	Conf      Conf
	// PastConfs lists the configurations before Conf, oldest first, as far back as a snapshot may need them; see
	// ConfAt.
	PastConfs []PastConf
}

// PastConf is a configuration and the index that created it. One without voters is a placeholder for discarded
// configurations.
type PastConf struct {
	Index uint64
	Conf  Conf
}

// ConfAt returns the configuration as of entry i and the index that created it, or false if it is no longer known.
func (h *HardState) ConfAt(i uint64) (Conf, uint64, bool) {
	if h.ConfIndex <= i {
		return h.Conf, h.ConfIndex, true
	}
	for _, p := range slices.Backward(h.PastConfs) {
		if p.Index <= i {
			return p.Conf, p.Index, len(p.Conf.Voters) > 0
		}
	}
	return Conf{}, 0, false
}

// logDeletedFlag is a flag in MaxLostTerm. It marks a replica that has deleted its log and must not report it; see the
// package comment.
const logDeletedFlag = 1 << 63

// lostUpTo returns the upper bound of the entries that the log may have lost.
func (h *HardState) lostUpTo() logEnd { return logEnd{h.MaxLostTerm &^ logDeletedFlag, h.MaxLostIndex} }

// restrict starts or extends the voting restriction. It records that the log, which now ends at end, may have lost
// entries up to upTo. None of them has a later term than the hard state, which is saved before the entries of its term.
func (h *HardState) restrict(upTo uint64, end logEnd) {
	silent := h.MaxLostTerm & logDeletedFlag // a silenced replica stays silenced until it has caught up
	if h.lostUpTo().within(end) {
		silent = 0
	}
	h.MaxLostTerm = max(h.Term, 1) | silent // 0 would lift the restriction; see ForceSingleMember
	h.MaxLostIndex = max(upTo, h.MaxLostIndex)
}

// maxPastConfs limits the past configurations, so that the state fits in a slot with any allowed number of members.
const maxPastConfs = 8

// setConf sets a new configuration and retains the past ones that a snapshot at or after index sealed may need. If
// there are too many, it drops those in the middle. The oldest belongs to the newest sealed segment, which is offered
// until another is sealed, and the next segment to be sealed ends after the newest.
func (h *HardState) setConf(c Conf, index, sealed uint64) {
	h.PastConfs = append(slices.Clone(h.PastConfs), PastConf{h.ConfIndex, h.Conf})
	h.Conf, h.ConfIndex = c, index
	for len(h.PastConfs) > 1 && h.PastConfs[1].Index <= sealed {
		h.PastConfs = h.PastConfs[1:]
	}
	for len(h.PastConfs) > 2 && (len(h.PastConfs) > maxPastConfs || len(encodeState(*h)) > slotBytes-slotHeader) {
		h.PastConfs[1].Conf = Conf{}
		h.PastConfs = slices.Delete(h.PastConfs, 2, 3)
	}
	for len(h.PastConfs) > 0 && len(encodeState(*h)) > slotBytes-slotHeader {
		h.PastConfs = h.PastConfs[1:]
	}
}

// StateFile stores a hard state on disk in two copies.
//
//	slot = magic u32 | format u32 | seq u64 | length u32 | crc32c u32 | payload (protobuf-free, little endian)
//
// Update writes and syncs the first copy, then the second, so one is always intact. A crash during the first write
// leaves the old state in the second, and the update was never acknowledged. A crash during the second leaves the new
// state in the first.
//
// The data read on open may exist only in the page cache, if the previous process was killed or an fsync failed. It is
// therefore rewritten, with the same bytes and in the same order, before it is used. After a failure, the contents of
// the disk are unknown until the next open.
type StateFile struct {
	mu      sync.Mutex
	file    vfs.File
	name    string
	seq     uint64
	current HardState
	closed  bool
	failed  error // set after a failed write or fsync
}

// openState opens the hard state file. If fresh is set, the replica is new, and a missing or corrupt file is created
// with the given voters.
func openState(fsys vfs.FS, name string, fresh bool, voters []uint64) (*StateFile, error) {
	f, err := fsys.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		if !fresh {
			return nil, missingState(name)
		}
		return createState(fsys, name, voters)
	}
	if err != nil {
		return nil, err
	}
	s := &StateFile{file: f, name: name}
	_, err = s.read()
	if err == nil {
		err = s.write(encodeSlot(s.seq, s.current))
	}
	if err == nil {
		return s, nil
	}
	_ = f.Close()
	if fresh && errs.CodeOf(err) == errs.Corrupt {
		// The process crashed while creating the directory, before the replica promised anything.
		if err := fsys.Remove(name); err != nil {
			return nil, err
		}
		return createState(fsys, name, voters)
	}
	return nil, err
}

// ReadConf returns the configuration in a replica's directory without opening the replica.
func ReadConf(fsys vfs.FS, dir string) (Conf, error) {
	name := filepath.Join(dir, stateName)
	f, err := fsys.Open(name)
	if err != nil {
		return Conf{}, err
	}
	defer f.Close()
	s := StateFile{file: f, name: name}
	_, err = s.read()
	return s.current.Conf, err
}

// createState durably creates a hard state file whose configuration has the given voters.
func createState(fsys vfs.FS, name string, voters []uint64) (*StateFile, error) {
	f, err := fsys.Create(name)
	if err != nil {
		return nil, err
	}
	s := &StateFile{file: f, name: name}
	err = s.Update(func(h *HardState) { h.Conf.Voters = slices.Clone(voters) })
	if err == nil {
		err = fsys.SyncDir(filepath.Dir(name))
	}
	if err != nil {
		_ = f.Close()
		return nil, err
	}
	return s, nil
}

// Load returns the last saved state.
func (s *StateFile) Load() HardState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current
}

func (s *StateFile) close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	return s.file.Close()
}

// Update applies change and makes the result durable in both copies. It is called concurrently by the loop that applies
// configurations and the pump that stores votes; fields that change does not touch keep their last saved value.
func (s *StateFile) Update(change func(*HardState)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.current
	change(&h)
	if err := s.write(encodeSlot(s.seq+1, h)); err != nil {
		return err
	}
	s.seq++
	s.current = h
	return nil
}

// write makes both copies durable, one after the other.
func (s *StateFile) write(slot []byte) error {
	for at := int64(0); at < 2*slotBytes && s.failed == nil; at += slotBytes {
		if _, s.failed = s.file.WriteAt(slot, at); s.failed == nil {
			s.failed = s.file.SyncData()
		}
	}
	return s.failed
}

// read loads the newest intact copy and returns the offsets of the corrupt ones.
func (s *StateFile) read() (corrupt []int64, err error) {
	b := make([]byte, slotBytes)
	for at := int64(0); at < 2*slotBytes; at += slotBytes {
		n, _ := s.file.ReadAt(b, at)
		seq, h, err := decodeSlot(b[:n])
		if errs.CodeOf(err) == errs.Unsupported {
			return nil, err
		}
		if err != nil {
			corrupt = append(corrupt, at)
		} else if seq >= s.seq {
			s.seq, s.current = seq, h
		}
	}
	if len(corrupt) == 2 {
		return nil, errs.New(errs.Corrupt, "Raft hard state file %s stores the term and vote twice, and both copies are corrupt, so this replica's vote is unknown; %w", s.name, ErrLostState).With("file", s.name).With("offset", "0")
	}
	return corrupt, nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// slotHeader is the size of the fields that precede the payload in a slot; see StateFile.
const slotHeader = 24

// encodeState returns the payload of a slot.
func encodeState(h HardState) []byte {
	p := binary.LittleEndian.AppendUint64(nil, h.Term)
	p = binary.LittleEndian.AppendUint64(p, h.Vote)
	p = binary.LittleEndian.AppendUint64(p, h.MaxLostIndex)
	p = binary.LittleEndian.AppendUint64(p, h.MaxLostTerm)
	p = binary.LittleEndian.AppendUint64(p, h.ConfIndex)
	p = h.Conf.Append(p)
	p = binary.LittleEndian.AppendUint32(p, uint32(len(h.PastConfs)))
	for _, past := range h.PastConfs {
		p = binary.LittleEndian.AppendUint64(p, past.Index)
		p = past.Conf.Append(p)
	}
	return p
}

// Append appends the encoding that the hard state and manifests use: four length-prefixed lists of IDs and one byte.
func (c *Conf) Append(p []byte) []byte {
	for _, ids := range [][]uint64{c.Voters, c.Learners, c.VotersOutgoing, c.LearnersNext} {
		p = binary.LittleEndian.AppendUint32(p, uint32(len(ids)))
		for _, id := range ids {
			p = binary.LittleEndian.AppendUint64(p, id)
		}
	}
	return append(p, b2u(c.AutoLeave))
}

// DecodeConf decodes a configuration from the start of p and returns the remaining bytes, or false if p is invalid.
func DecodeConf(p []byte) (c Conf, rest []byte, ok bool) {
	for _, ids := range []*[]uint64{&c.Voters, &c.Learners, &c.VotersOutgoing, &c.LearnersNext} {
		if len(p) < 4 || uint64(len(p)-4) < 8*uint64(binary.LittleEndian.Uint32(p)) {
			return c, nil, false
		}
		k := int(binary.LittleEndian.Uint32(p))
		p = p[4:]
		for range k {
			*ids = append(*ids, binary.LittleEndian.Uint64(p))
			p = p[8:]
		}
	}
	if len(p) == 0 || p[0] > 1 {
		return c, nil, false
	}
	c.AutoLeave = p[0] == 1
	return c, p[1:], true
}

// encodeSlot returns one copy of the hard state with sequence number seq, padded to slotBytes.
func encodeSlot(seq uint64, h HardState) []byte {
	p := encodeState(h)
	b := make([]byte, slotBytes)
	binary.LittleEndian.PutUint32(b[0:], stateMagic)
	binary.LittleEndian.PutUint32(b[4:], stateFormat)
	binary.LittleEndian.PutUint64(b[8:], seq)
	binary.LittleEndian.PutUint32(b[16:], uint32(len(p)))
	copy(b[slotHeader:], p)
	binary.LittleEndian.PutUint32(b[20:], slotSum(b, len(p)))
	return b
}

// slotSum returns the checksum of the header, without the checksum field, and the payload.
func slotSum(b []byte, n int) uint32 {
	return crc32.Update(crc32.Checksum(b[:20], castagnoli), castagnoli, b[slotHeader:slotHeader+n])
}

// decodeSlot decodes one copy of the hard state and returns it with its sequence number. The error is errs.Corrupt, or
// errs.Unsupported for a newer format.
func decodeSlot(b []byte) (uint64, HardState, error) {
	var h HardState
	bad := errs.New(errs.Corrupt, "corrupt Raft hard state (term and vote)")
	if len(b) != slotBytes || binary.LittleEndian.Uint32(b) != stateMagic {
		return 0, h, bad
	}
	n := int(binary.LittleEndian.Uint32(b[16:]))
	if n > len(b)-slotHeader || binary.LittleEndian.Uint32(b[20:]) != slotSum(b, n) || !isZero(b[slotHeader+n:]) {
		return 0, h, bad
	}
	format := binary.LittleEndian.Uint32(b[4:])
	if format == 0 || format > stateFormat {
		return 0, h, errs.New(errs.Unsupported, "the Raft hard state has format %d, but this version supports up to %d; run the version that wrote it or a newer one", format, stateFormat)
	}
	h, ok := decodeState(b[slotHeader:slotHeader+n], format)
	if !ok {
		return 0, h, bad
	}
	return binary.LittleEndian.Uint64(b[8:]), h, nil
}

// decodeState decodes a payload in the given format, or returns false if it is malformed.
func decodeState(p []byte, format uint32) (h HardState, ok bool) {
	if len(p) < 40 {
		return h, false
	}
	h.Term, h.Vote = binary.LittleEndian.Uint64(p), binary.LittleEndian.Uint64(p[8:])
	h.MaxLostIndex, h.MaxLostTerm = binary.LittleEndian.Uint64(p[16:]), binary.LittleEndian.Uint64(p[24:])
	h.ConfIndex = binary.LittleEndian.Uint64(p[32:])
	if h.Conf, p, ok = DecodeConf(p[40:]); !ok {
		return h, false
	}
	if format == 1 {
		return h, len(p) == 0
	}
	if len(p) < 4 {
		return h, false
	}
	n := binary.LittleEndian.Uint32(p)
	p = p[4:]
	for range n {
		if len(p) < 8 {
			return h, false
		}
		past := PastConf{Index: binary.LittleEndian.Uint64(p)}
		if past.Conf, p, ok = DecodeConf(p[8:]); !ok {
			return h, false
		}
		h.PastConfs = append(h.PastConfs, past)
	}
	return h, len(p) == 0
}

func isZero(b []byte) bool {
	for _, x := range b {
		if x != 0 {
			return false
		}
	}
	return true
}

// b2u returns 1 for true and 0 for false.
func b2u(b bool) byte {
	if b {
		return 1
	}
	return 0
}

func (c Conf) toPB() *pb.ConfState {
	return &pb.ConfState{Voters: c.Voters, Learners: c.Learners, VotersOutgoing: c.VotersOutgoing, LearnersNext: c.LearnersNext, AutoLeave: new(c.AutoLeave)}
}

// confOf converts Raft's configuration to a Conf.
func confOf(cs *pb.ConfState) Conf {
	return Conf{Voters: cs.GetVoters(), Learners: cs.GetLearners(), VotersOutgoing: cs.GetVotersOutgoing(), LearnersNext: cs.GetLearnersNext(), AutoLeave: cs.GetAutoLeave()}
}

// unmarshal decodes data that Raft encoded. A failure means that a checksummed entry differs from the proposal.
func unmarshal(b []byte, m proto.Message) {
	if err := proto.Unmarshal(b, m); err != nil {
		panic("replica: cannot decode committed configuration change: " + err.Error())
	}
}

// VerifyState checks the hard state without modifying it. The directory must not be open. One corrupt copy is an error
// too, although a replica would open with the other and rewrite both: apart from corruption, only a power failure
// during a save causes it.
func VerifyState(fsys vfs.FS, dir string) error {
	name := filepath.Join(dir, stateName)
	f, err := fsys.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return missingState(name)
	}
	if err != nil {
		return err
	}
	defer f.Close()
	s := &StateFile{file: f, name: name}
	corrupt, err := s.read()
	if err != nil {
		return err
	}
	if len(corrupt) > 0 {
		return errs.New(errs.Corrupt, "Raft hard state file %s stores the term and vote twice, and one copy is corrupt; start the node to repair it from the intact copy", name).
			With("file", name).With("offset", strconv.FormatInt(corrupt[0], 10))
	}
	if size, err := f.Size(); err == nil && size != 2*slotBytes {
		return errs.New(errs.Corrupt, "%s has %d bytes, expected %d; the trailing data was not written by Gesta", name, size, 2*slotBytes).
			With("file", name).With("offset", strconv.FormatInt(2*slotBytes, 10))
	}
	return err
}

// missingState returns the error for a directory that has a log but no hard state.
func missingState(name string) error {
	return errs.New(errs.Corrupt, "%s is missing although the log exists, so this replica's vote is unknown; %w", name, ErrLostState).With("file", name)
}
