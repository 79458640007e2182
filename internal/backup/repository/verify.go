package repository

import (
	"context"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// readBackDays is the number of consecutive verifications that together read back every object.
	readBackDays = 30
	// unnamedAge is the age at which an upload that no checkpoint names is abandoned.
	unnamedAge = 2 * MaxUploadAge
)

// VerifyOptions configures Repository.Verify.
type VerifyOptions struct {
	// All reads back every object instead of a thirtieth.
	All     bool
	Limiter RateLimiter
	// Progress, if not nil, is called with the stored bytes that have been read back and their total.
	Progress func(done, total int64)
}

// Verification is the result of Repository.Verify. Once a checkpoint includes it, plans avoid the damaged objects, and
// Chain.Wants, Chain.DamagedChunks and Catalog.NeedsMeta ask for new copies.
type Verification struct {
	Time time.Time `json:"time"`
	// Objects is the number of objects that were checked, and BytesRead the stored size of those that were read back.
	Objects   int       `json:"objects"`
	BytesRead int64     `json:"bytes_read"`
	Problems  []Problem `json:"problems,omitempty"`
	// Unnamed lists abandoned uploads, which Expire deletes.
	Unnamed []Garbage `json:"unnamed,omitempty"`
}

// Problem describes a missing or corrupt object.
type Problem struct {
	Key string `json:"key"`
	// Reason is a sentence that names the object.
	Reason string `json:"reason"`

	// replaced is set for a chunk that was already known to be damaged, and whose entries are in intact objects.
	replaced bool
}

// Unrepaired returns the problems to report. It omits replaced chunks, which stay in the catalog until they expire.
func (v *Verification) Unrepaired() []Problem {
	return slices.DeleteFunc(slices.Clone(v.Problems), func(p Problem) bool { return p.replaced })
}

// markReplaced sets Problem.replaced. c is the catalog that was verified.
func (v *Verification) markReplaced(c *Catalog) {
	if len(v.Problems) == 0 {
		return
	}
	problems, now := map[string]*Problem{}, c.clone()
	for i := range v.Problems {
		problems[v.Problems[i].Key] = &v.Problems[i]
	}
	for o := range now.objects() {
		o.Damaged = problems[o.Key] != nil
	}
	for i, chain := range c.Chains {
		for _, chunk := range chain.Chunks {
			if p := problems[chunk.Key]; p != nil && chunk.Damaged {
				p.replaced = now.Chains[i].covers(chunk.First, chunk.Last)
			}
		}
	}
}

// found reports whether there is a problem with an object. v may be nil.
func (v *Verification) found(key string) bool {
	return v != nil && slices.ContainsFunc(v.Problems, func(p Problem) bool { return p.Key == key })
}

// report records err as a problem if it reports a damaged object, and otherwise returns it.
func (v *Verification) report(err error) error {
	key := DamagedKey(err)
	if key == "" {
		return err
	}
	if !v.found(key) {
		v.Problems = append(v.Problems, Problem{Key: key, Reason: err.Error()})
	}
	return nil
}

// Verify compares one listing of the timeline with a catalog, checks that the catalog can be loaded, and reads back a
// share of the objects as well as all that were damaged. It writes nothing. An error means that it could not finish;
// damage is reported in Verification.Problems.
func (r *Repository) Verify(ctx context.Context, c *Catalog, o VerifyOptions) (*Verification, error) {
	v := &Verification{Time: r.now()}
	if err := r.verifyStructure(ctx, c, v); err != nil {
		return nil, err
	}
	listed, err := r.store.List(ctx, c.Timeline.ID+"/", "")
	if err != nil {
		return nil, err
	}
	temporary, err := r.store.List(ctx, objects.TempPrefix, "")
	if err != nil {
		return nil, err
	}
	v.Unnamed = c.unnamed(listed, temporary)
	if err := r.readBack(ctx, c.partsToRead(listed, o.All, v), o, v); err != nil {
		return nil, err
	}
	v.markReplaced(c)
	return v, nil
}

// verifyStructure checks what a restore needs before it has a catalog.
func (r *Repository) verifyStructure(ctx context.Context, c *Catalog, v *Verification) error {
	err := r.CheckPresent(ctx)
	if errs.CodeOf(err) == errs.NotFound && r.hasCheckpoint(ctx, c) {
		err = errDamaged(descriptorKey, "is missing")
	}
	if err := v.report(err); err != nil {
		return err
	}
	if r.Encrypted() {
		if _, err = r.findKey(ctx, *r.userKey.Load()); errs.CodeOf(err) == errs.Invalid {
			err = errDamaged(keyPrefix, "has no intact copy of the repository key; the repository cannot be decrypted without one")
		}
		if err := v.report(err); err != nil {
			return err
		}
	}
	if _, err := r.readDocument(ctx, timelinePrefix+c.Timeline.ID, &Timeline{}); err != nil {
		return v.report(err)
	}
	loaded, err := r.Load(ctx, c.Timeline.ID)
	if err != nil {
		return v.report(err)
	}
	if loaded.Broken == nil && loaded.Sequence < c.Sequence {
		loaded.Broken = errDamaged(sequenceKey(checkpointPrefix(c.Timeline.ID), loaded.Sequence+1), "is missing")
	}
	for _, damage := range append(loaded.saved.skipped, loaded.Broken) {
		if err := v.report(damage); err != nil {
			return err
		}
	}
	for _, o := range loaded.saved.inventory {
		if err := v.report(r.Read(ctx, o, 0, func([]byte) error { return nil })); err != nil {
			return err
		}
	}
	return nil
}

// objectPart identifies a part of an object.
type objectPart struct {
	object *Object
	part   int
}

// partsToRead counts the objects in v, and returns the parts to read back: this verification's share, and those that
// were damaged or that the listing lacks or shows with another size.
func (c *Catalog) partsToRead(listed []objects.Info, all bool, v *Verification) (parts []objectPart) {
	for o := range c.objects() {
		v.Objects++
		for i, part := range o.Parts {
			key := partKey(o.Key, i)
			info, found := findListed(listed, key)
			inShare := uint64(crc32.Checksum([]byte(key), castagnoli))%readBackDays == c.verifications%readBackDays
			if all || inShare || o.Damaged || !found || info.Size != part.Size {
				parts = append(parts, objectPart{o, i})
			}
		}
	}
	return parts
}

func findListed(listed []objects.Info, key string) (objects.Info, bool) {
	i, found := slices.BinarySearchFunc(listed, key, func(o objects.Info, key string) int { return strings.Compare(o.Key, key) })
	if !found {
		return objects.Info{}, false
	}
	return listed[i], true
}

func (r *Repository) readBack(ctx context.Context, parts []objectPart, o VerifyOptions, v *Verification) (err error) {
	var total int64
	for _, p := range parts {
		total += p.object.Parts[p.part].Size
	}
	var buf []byte
	for _, p := range parts {
		size := p.object.Parts[p.part].Size
		if err := wait(ctx, o.Limiter, int(size)); err != nil {
			return err
		}
		buf, err = r.readPart(ctx, p.object, p.part, buf)
		if err := v.report(err); err != nil {
			return err
		}
		if v.BytesRead += size; o.Progress != nil {
			o.Progress(v.BytesRead, total)
		}
	}
	return nil
}

// knownKeys returns the keys of all parts that the catalog names or will delete.
func (c *Catalog) knownKeys() map[string]bool {
	known := map[string]bool{}
	for o := range c.objects() {
		for i := range o.Parts {
			known[partKey(o.Key, i)] = true
		}
	}
	for _, g := range c.garbage {
		for i := range g.Parts {
			known[partKey(g.Key, i)] = true
		}
	}
	return known
}

// unnamed returns the listed uploads and temporary objects that were already old at the catalog's checkpoint.
func (c *Catalog) unnamed(listed, temporary []objects.Info) (unnamed []Garbage) {
	checkpoint, found := findListed(listed, sequenceKey(checkpointPrefix(c.Timeline.ID), c.Sequence))
	if !found || c.Broken != nil {
		return nil
	}
	known := c.knownKeys()
	for _, o := range slices.Concat(listed, temporary) {
		own := isUpload(c.Timeline.ID, o.Key) || objects.IsTemporary(o.Key)
		if own && !known[o.Key] && checkpoint.Modified.Sub(o.Modified) >= unnamedAge {
			unnamed = append(unnamed, Garbage{Key: o.Key, Parts: 1, Since: o.Modified})
		}
	}
	return unnamed
}

func (c *Catalog) applyVerification(v *Verification) {
	c.Verified = v.Time
	c.verifications++
	damaged := map[string]bool{}
	for _, p := range v.Problems {
		damaged[p.Key] = true
	}
	for o := range c.objects() {
		if o.Damaged != damaged[o.Key] {
			o.Damaged = !o.Damaged
			c.inventoryChanged()
		}
		delete(damaged, o.Key)
	}
	if len(damaged) > 0 { // a checkpoint, catalog or inventory is damaged, so store a complete catalog now
		c.saved.inventory, c.saved.time = nil, time.Time{}
	}
	if len(v.Unnamed) == 0 {
		return
	}
	known := c.knownKeys()
	for _, g := range v.Unnamed {
		if !known[g.Key] {
			c.garbage = append(c.garbage, g)
			c.inventoryChanged()
		}
	}
}

// CheckRestorable returns an error if the catalog would have no plan for a target even if all its objects were intact.
func (c *Catalog) CheckRestorable(target Target) error {
	if _, err := c.repaired().plan(target); err != nil {
		return errs.New(errs.Corrupt, "timeline %s cannot be restored: %w", c.Timeline.ID, err)
	}
	return nil
}
