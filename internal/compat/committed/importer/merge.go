package importer

import (
	"bufio"
	"cmp"
	"io"
	"maps"
	"math"
	"slices"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/committed"
	"github.com/gesta-db/gesta/internal/resource"
)

// typeLog reads one spool, and selects the entities to copy.
type typeLog struct {
	*spool
	offset  int64 // of next
	records *bufio.Reader
	next    record // its index is math.MaxUint64 at the end

	// recaptured is set if an ingestable will take a new snapshot of the type. A captured change is then copied only if
	// it supersedes a proposed one, which would otherwise become current again.
	recaptured bool
	proposed   map[string]bool
	// generations holds the keys whose last copied change is a captured upsert.
	generations map[string]uint64
	keys        *keyConverter // nil unless an ingestable will continue the type
	last        uint64        // the index of the last change that has been read
	report      TypeReport
}

// merger reads all spools in the order of Committed's log.
type merger struct {
	logs     []*typeLog // ordered by type
	excluded []uint64
	// lastProposal is the index of the last proposal that has been read.
	lastProposal uint64
}

func newMerger(spools map[string]*spool, c catalog, excluded []uint64, withCaptured bool) *merger {
	m, captured := &merger{excluded: excluded}, c.capturedTypes()
	for _, s := range spools {
		typ, _ := c.find("type/" + s.typeID)
		l := &typeLog{
			spool: s, proposed: map[string]bool{}, generations: map[string]uint64{},
			report: TypeReport{ID: s.typeID, Versions: typ.Versions},
		}
		if withCaptured {
			l.keys = captured[s.typeID]
		} else {
			l.recaptured = captured[s.typeID] != nil
		}
		m.logs = append(m.logs, l)
	}
	slices.SortFunc(m.logs, func(a, b *typeLog) int { return cmp.Compare(a.typeID, b.typeID) })
	return m
}

// readTo calls visit for each commit up to an index that an earlier call has not read. A commit can be empty.
func (m *merger) readTo(head uint64, visit func(committed.ImportedCommit) error) error {
	for _, l := range m.logs {
		l.records = bufio.NewReader(io.NewSectionReader(l.file, l.offset, l.length()-l.offset))
		if err := l.read(); err != nil {
			return err
		}
	}
	for {
		commit := committed.ImportedCommit{Index: math.MaxUint64}
		for _, l := range m.logs {
			commit.Index = min(commit.Index, l.next.index)
		}
		if commit.Index > head {
			return nil
		}
		for _, l := range m.logs {
			if l.next.index != commit.Index {
				continue
			}
			if err := m.take(l, &commit); err != nil {
				return err
			}
		}
		if err := visit(commit); err != nil {
			return err
		}
	}
}

// lastChange returns the index of the last change that has been read.
func (m *merger) lastChange() (index uint64) {
	for _, l := range m.logs {
		index = max(index, l.last)
	}
	return index
}

// changedAfter returns those of some types of which a change after an index has been read.
func (m *merger) changedAfter(index uint64, types []string) (changed []string) {
	for _, l := range m.logs {
		if l.last > index && slices.Contains(types, l.typeID) {
			changed = append(changed, l.typeID)
		}
	}
	return changed
}

// take adds a type's next record to a commit.
func (m *merger) take(l *typeLog, commit *committed.ImportedCommit) error {
	entities, err := decodeEntities(l.next.body, l.typeID)
	if err != nil {
		return err
	}
	if slices.Contains(m.excluded, commit.Index) {
		entities = nil
	}
	for _, e := range entities {
		if e.Generation == 0 {
			m.lastProposal = commit.Index
		}
		copies := l.translate(e)
		l.last = commit.Index
		for i := range copies {
			if l.keys != nil && copies[i].Captured {
				l.keys.convert(&copies[i])
			}
		}
		if len(copies) > 0 && !utf8.ValidString(copies[0].Key) {
			return errs.New(errs.Invalid, "index %d has a key of type %.80s that is not UTF-8 text; "+
				"pass --exclude %[1]d to omit that commit", commit.Index, l.typeID)
		}
		l.report.Entities += len(copies)
		commit.Entities = append(commit.Entities, copies...)
	}
	l.offset += int64(headerBytes + len(l.next.body))
	return l.read()
}

func (l *typeLog) read() (err error) {
	l.next, err = readRecord(l.records)
	if err == io.EOF {
		l.next.index = math.MaxUint64
	} else if err != nil {
		return errs.New(errs.Corrupt, "cannot read %s at offset %d: %w", l.file.Name(), l.offset, err)
	}
	return nil
}

// translate returns the entities that replace one of Committed's.
func (l *typeLog) translate(e entity) []committed.ImportedEntity {
	out := committed.ImportedEntity{
		TypeID: l.typeID, Version: e.Type.Version, Key: string(e.Key), Data: e.Data,
		Delete: e.Op != resource.TypeUpsert, Captured: e.Generation > 0,
	}
	switch {
	case e.Op == opRefresh:
		return l.expire(out, e.Generation)
	case l.recaptured && !out.Captured:
		l.proposed[out.Key] = true
	case l.recaptured && !l.proposed[out.Key]:
		l.report.Omitted++
		return nil
	}
	delete(l.generations, out.Key)
	if out.Captured && !out.Delete {
		l.generations[out.Key] = e.Generation
	}
	return []committed.ImportedEntity{out}
}

// expire returns a deletion for each copied row that the snapshot with a generation did not contain.
func (l *typeLog) expire(deletion committed.ImportedEntity, generation uint64) (all []committed.ImportedEntity) {
	deletion.Reconciled = true
	for _, key := range slices.Sorted(maps.Keys(l.generations)) {
		if l.generations[key] < generation {
			delete(l.generations, key)
			deletion.Key = key
			all = append(all, deletion)
		}
	}
	return all
}
