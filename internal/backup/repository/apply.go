package repository

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/lazy"
)

// clockTolerance is how far a time may be ahead of a checkpoint's time before it counts as a clock error.
const clockTolerance = 5 * time.Second

// ErrDiverged reports that a checkpoint describes a log that differs from the one in the backup.
var ErrDiverged = errors.New("the log has diverged from the backup")

// checkpointDocument is the stored form of a checkpoint.
type checkpointDocument struct {
	Timeline string    `json:"timeline"`
	Sequence uint64    `json:"sequence"`
	Time     time.Time `json:"time"`
	// Previous is the hash of the checkpoint that this one continues, or zero for the first.
	Previous Hash `json:"previous"`
	Checkpoint
	// Points holds the points that CreatePoints and Expiry.Monthly created. They are stored, not derived, so that
	// loading does not depend on the rules of planning.
	Points []Point `json:"points,omitempty"`
}

// apply changes the catalog by a checkpoint. After an error the catalog must be discarded.
func (c *Catalog) apply(d *checkpointDocument, hash Hash) error {
	if err := c.applyChanges(&d.Checkpoint, d.Time); err != nil {
		return err
	}
	c.finishCheckpoint(d, hash)
	return nil
}

// finishCheckpoint adds a checkpoint's points and makes it the newest checkpoint.
func (c *Catalog) finishCheckpoint(d *checkpointDocument, hash Hash) {
	if len(d.Points) > 0 {
		c.Points = append(c.Points, d.Points...)
		c.inventoryChanged()
	}
	c.Sequence, c.Time, c.hash, c.highest = d.Sequence, d.Time, hash, max(c.highest, d.Sequence)
	c.Broken, c.laterMeta = nil, nil
}

func (c *Catalog) inventoryChanged() { c.saved.inventory = nil }

// applyChanges applies everything in a checkpoint but the creation of points.
func (c *Catalog) applyChanges(cp *Checkpoint, now time.Time) error {
	if cp.Verification != nil {
		c.applyVerification(cp.Verification)
	}
	if cp.Expiry != nil {
		if err := c.applyExpiry(cp.Expiry); err != nil {
			return err
		}
	}
	if err := c.addLogObjects(cp.Chunks, cp.Segments); err != nil {
		return err
	}
	for _, end := range cp.Ends {
		if err := c.advance(end, now); err != nil {
			return err
		}
	}
	if err := errors.Join(c.addState(&c.Metas, cp.Meta), c.addState(&c.Cursors, cp.Cursors)); err != nil {
		return err
	}
	c.addErasures(cp)
	c.OwnerMark = cp.OwnerMark
	c.deletePoints(cp.DeletePoints)
	return nil
}

// ensureChain returns a chain, which it creates if necessary.
func (c *Catalog) ensureChain(id ChainID) *Chain {
	i, found := c.findChain(id)
	if !found {
		c.Chains = slices.Insert(c.Chains, i, &Chain{ID: id, End: End{Chain: id}})
		c.inventoryChanged()
	}
	return c.Chains[i]
}

// checkObject validates the description of an object in this timeline.
func (c *Catalog) checkObject(o *Object) error {
	parts := int64(len(o.Parts))
	validSize := parts == 1 && o.Bytes >= 0 && o.Bytes <= objects.MaxBytes || parts > 1 && o.Bytes > (parts-1)*partBytes && o.Bytes <= parts*partBytes
	if !validSize || objects.CheckKey(o.Key) != nil || !strings.HasPrefix(o.Key, c.Timeline.ID+"/") {
		return errs.New(errs.Invalid, "invalid description of object %q in timeline %s", o.Key, c.Timeline.ID)
	}
	return nil
}

// checkLogObject validates the description of a chunk or segment.
func (c *Catalog) checkLogObject(o *Object, s Span) error {
	if s.First == 0 || s.Last < s.First || s.Last > math.MaxInt64 {
		return errs.New(errs.Invalid, "object %q has the invalid entry range %d to %d", o.Key, s.First, s.Last)
	}
	return c.checkObject(o)
}

// added records that the catalog names an object, which must therefore not be deleted.
func (c *Catalog) added(o *Object) {
	c.garbage = slices.DeleteFunc(c.garbage, func(g Garbage) bool { return strings.HasPrefix(g.Key, o.Key) })
	c.inventoryChanged()
}

func (c *Catalog) addLogObjects(chunks []Chunk, segments []Segment) error {
	for _, chunk := range chunks {
		if err := c.addChunk(chunk); err != nil {
			return err
		}
	}
	for _, segment := range segments {
		if err := c.addSegment(segment); err != nil {
			return err
		}
	}
	return nil
}

func (c *Catalog) addChunk(chunk Chunk) error {
	if err := c.checkLogObject(&chunk.Object, chunk.Span); err != nil {
		return err
	}
	chain := c.ensureChain(chunk.Chain)
	i, found := slices.BinarySearchFunc(chain.Chunks, chunk, func(a, b Chunk) int {
		return cmp.Or(cmp.Compare(a.First, b.First), strings.Compare(a.Key, b.Key))
	})
	if !found {
		chain.Chunks = slices.Insert(chain.Chunks, i, chunk)
		c.added(&chunk.Object)
	}
	return nil
}

// addSegment adds a segment, or replaces a damaged copy of it. A copy that is not used is later found to be unnamed.
func (c *Catalog) addSegment(s Segment) error {
	if err := c.checkLogObject(&s.Object, s.Span); err != nil {
		return err
	}
	chain := c.ensureChain(s.Chain)
	i, found := chain.findSegment(s.First, s.Generation)
	for _, other := range chain.Segments[max(i-1, 0):min(i+1, len(chain.Segments))] {
		overlaps := other.First <= s.Last && s.First <= other.Last
		same := other.First == s.First && other.Last == s.Last && other.Term == s.Term && (other.Generation != s.Generation || other.Digest == s.Digest)
		if overlaps && !same {
			return errs.New(errs.Conflict, "%w: segment %d of shard %d differs from %s", ErrDiverged, s.First, s.Chain.Shard, other.Key)
		}
	}
	switch {
	case !found:
		chain.Segments = slices.Insert(chain.Segments, i, s)
	case chain.Segments[i].Damaged:
		chain.Segments[i] = s
	default:
		return nil
	}
	chain.begin = max(chain.begin, s.Begin)
	c.added(&s.Object)
	return nil
}

// advance moves a chain's end. now is the checkpoint's time.
func (c *Catalog) advance(end End, now time.Time) error {
	chain := c.ensureChain(end.Chain)
	previous := chain.End
	switch {
	case end.Index > math.MaxInt64:
		return errs.New(errs.Invalid, "shard %d has the invalid end %d", end.Chain.Shard, end.Index)
	case end.Index < previous.Index:
		return nil
	case end.Index == previous.Index && (end.Term != previous.Term || end.Checksum != previous.Checksum):
		return errs.New(errs.Conflict, "%w: entry %d of shard %d differs", ErrDiverged, end.Index, end.Chain.Shard)
	}
	if !previous.Through.IsZero() && !chain.covers(previous.Index+1, end.Index) {
		chain.Breaks = append(chain.Breaks, previous)
		c.inventoryChanged()
	}
	marked := len(chain.Marks) > 0 && chain.Marks[len(chain.Marks)-1].Index == end.Index
	if !marked && end.Recorded > nanos(now.Add(clockTolerance)) {
		chain.Marks = append(chain.Marks, Mark{Time: now, End: end})
		c.inventoryChanged()
	}
	chain.End = end
	return nil
}

// addState appends a meta state or the cursors to states, unless m is nil or already there. A new copy of a damaged
// state replaces it.
func (c *Catalog) addState(states *[]Meta, m *Meta) error {
	if m == nil || findState(*states, m.Key) != nil {
		return nil
	}
	if err := c.checkObject(&m.Object); err != nil {
		return err
	}
	c.added(&m.Object)
	if n := len(*states); n > 0 {
		last := &(*states)[n-1]
		if last.Damaged && last.Index == m.Index {
			c.repairState(last, m.Object)
			return nil
		}
		last.Until = c.Time
	}
	state := *m
	if state.Time.Before(c.Since) { // the clock is far behind, and the state would apply to the whole window
		state.Time = c.Time
	}
	*states = append(*states, state)
	return nil
}

// repairState replaces the object of a state, and updates the points that refer to it.
func (c *Catalog) repairState(state *Meta, o Object) {
	for i := range c.Points {
		for _, key := range []*string{&c.Points[i].Meta, &c.Points[i].Cursors} {
			if *key == state.Key {
				*key = o.Key
			}
		}
	}
	state.Object = o
}

// findState returns the state with the given object key, or nil.
func findState(states []Meta, key string) *Meta {
	if i := slices.IndexFunc(states, func(m Meta) bool { return m.Key == key }); i >= 0 {
		return &states[i]
	}
	return nil
}

func (c *Catalog) deletePoints(names []string) {
	c.Points = deleteFrom(c, c.Points, func(p Point) bool { return slices.Contains(names, p.Name) })
}

// deleteFrom is slices.DeleteFunc for a list in the inventory of c.
func deleteFrom[T any](c *Catalog, list []T, remove func(T) bool) []T {
	kept := slices.DeleteFunc(list, remove)
	if len(kept) != len(list) {
		c.inventoryChanged()
	}
	return kept
}

var pointName = lazy.Regexp(`^[a-zA-Z][a-zA-Z0-9._-]{0,63}$`)

// monthlyPrefix starts the names of monthly points.
const monthlyPrefix = "monthly-"

// CheckPointName returns errs.Invalid unless name is allowed for a restore point. No such name can be mistaken for a
// time.
func CheckPointName(name string) error {
	if !pointName().MatchString(name) {
		return errs.New(errs.Invalid, "invalid restore point name %q: start with a letter, and use at most 64 letters, digits, dots, dashes and underscores", name).With("field", "name")
	}
	if name == "latest" || strings.HasPrefix(name, monthlyPrefix) {
		return errs.New(errs.Invalid, "the restore point name %q is reserved", name).With("field", "name")
	}
	return nil
}

// newPoints returns the points that a checkpoint creates, once its other changes have been applied.
func (c *Catalog) newPoints(cp *Checkpoint) (points []Point, err error) {
	for i, name := range cp.CreatePoints {
		if err := CheckPointName(name); err != nil {
			return nil, err
		}
		if _, exists := c.Point(name); exists || slices.Contains(cp.CreatePoints[:i], name) {
			return nil, errs.New(errs.Exists, "restore point %s already exists", name)
		}
		p, err := c.latestPoint(name)
		if err != nil {
			return nil, err
		}
		points = append(points, p)
	}
	if cp.Expiry != nil && cp.Expiry.Monthly != "" {
		// If nothing is restorable, the next expiry tries again.
		if p, err := c.latestPoint(cp.Expiry.Monthly); err == nil {
			p.Monthly = true
			points = append(points, p)
		}
	}
	return points, nil
}

// latestPoint returns a point for the latest restorable state.
func (c *Catalog) latestPoint(name string) (Point, error) {
	plan, err := c.Plan(Target{})
	if err != nil {
		return Point{}, err
	}
	p := Point{Name: name, Time: plan.Time, Meta: plan.Meta.Key}
	if plan.Cursors != nil {
		p.Cursors = plan.Cursors.Key
	}
	for _, shard := range plan.Shards {
		p.Cuts = append(p.Cuts, shard.Cut)
	}
	return p, nil
}
