package repository

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// inventoryCopies is the number of copies of an inventory. All catalogs of an idle timeline share one inventory, so
// the loss of a single copy would otherwise leave no catalog to fall back to.
const inventoryCopies = 2

// catalogDocument is the stored form of the part of a catalog that changes even while the cluster is idle.
type catalogDocument struct {
	Timeline      string    `json:"timeline"`
	Sequence      uint64    `json:"sequence"`
	Time          time.Time `json:"time"`
	Hash          Hash      `json:"hash"`
	Since         time.Time `json:"since,omitzero"`
	Expired       time.Time `json:"expired,omitzero"`
	Verified      time.Time `json:"verified,omitzero"`
	Verifications uint64    `json:"verifications"`
	Ends          []End     `json:"ends"`
	Inventory     []Object  `json:"inventory"`
	OwnerMark     OwnerMark `json:"owner_mark,omitzero"`
}

// inventoryDocument is the stored form of the rest of a catalog, which grows with the log.
type inventoryDocument struct {
	Chains   []*Chain  `json:"chains"`
	Metas    []Meta    `json:"metas"`
	Cursors  []Meta    `json:"cursors,omitempty"`
	Points   []Point   `json:"points,omitempty"`
	Erasures []Erasure `json:"erasures,omitempty"`
	Garbage  []Garbage `json:"garbage,omitempty"`

	Owners []event.OwnerRequest `json:"owners,omitempty"`
}

func checkpointPrefix(timeline string) string { return timeline + "/checkpoints/" }
func catalogPrefix(timeline string) string    { return timeline + "/catalogs/" }
func inventoryPrefix(timeline string) string  { return timeline + "/inventories/" }

// sequenceDigits is the width of the sequence numbers in keys, which makes them sort in numerical order.
const sequenceDigits = 20

func sequenceKey(prefix string, sequence uint64) string {
	return fmt.Sprintf("%s%0*d", prefix, sequenceDigits, sequence)
}

// sequenceOf returns the number at the start of a key's last element, or 0 if there is none.
func sequenceOf(key string) uint64 {
	name := path.Base(key)
	if len(name) < sequenceDigits {
		return 0
	}
	sequence, err := strconv.ParseUint(name[:sequenceDigits], 10, 63)
	if err != nil {
		return 0
	}
	return sequence
}

// listSequence lists the checkpoints or catalogs after a sequence number, and ignores other files.
func (r *Repository) listSequence(ctx context.Context, prefix string, after uint64) ([]objects.Info, error) {
	listed, err := r.store.List(ctx, prefix, sequenceKey(prefix, after))
	return slices.DeleteFunc(listed, func(o objects.Info) bool { return o.Key != sequenceKey(prefix, sequenceOf(o.Key)) }), err
}

// Load returns a timeline's current catalog. It reads the newest intact stored catalog and applies the later
// checkpoints; if one of them is damaged, it sets Catalog.Broken. It returns errs.NotFound if the timeline does not
// exist, and errs.Corrupt if none of its states can be read.
func (r *Repository) Load(ctx context.Context, timeline string) (*Catalog, error) {
	t, err := r.timeline(ctx, timeline)
	if err != nil {
		return nil, err
	}
	c, err := r.load(ctx, t)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// load is like Load. With an error, it may return an incomplete catalog that has what could be read.
func (r *Repository) load(ctx context.Context, t Timeline) (*Catalog, error) {
	timeline := t.ID
	c, err := r.loadNewestCatalog(ctx, t)
	if err != nil {
		return nil, err
	}
	listed, err := r.listSequence(ctx, checkpointPrefix(timeline), c.Sequence)
	if err != nil {
		return c, err
	}
	for _, o := range listed {
		if err := r.loadCheckpoint(ctx, c, o.Key); err != nil {
			return c, err
		}
	}
	if c.Broken == nil && c.highest > c.Sequence { // a skipped catalog shows that there were more checkpoints
		c.Broken = errDamaged(sequenceKey(checkpointPrefix(timeline), c.Sequence+1), "is missing")
	}
	if c.Broken != nil && c.Sequence == 0 && len(c.saved.skipped) > 0 {
		return c, fmt.Errorf("timeline %s has no readable catalog: %w", timeline, c.saved.skipped[0])
	}
	return c, nil
}

// loadNewestCatalog returns the newest stored catalog that is intact, or an empty one.
func (r *Repository) loadNewestCatalog(ctx context.Context, t Timeline) (*Catalog, error) {
	listed, err := r.listSequence(ctx, catalogPrefix(t.ID), 0)
	if err != nil {
		return nil, err
	}
	c := &Catalog{Timeline: t}
	var skipped []error
	for _, o := range slices.Backward(listed) {
		loaded, err := r.loadCatalog(ctx, t, o.Key)
		if err == nil {
			c = loaded
			break
		}
		if errs.CodeOf(err) != errs.Corrupt {
			return nil, err
		}
		skipped = append(skipped, err)
	}
	if c.saved.skipped = append(skipped, c.saved.skipped...); len(c.saved.skipped) > 0 {
		c.highest = sequenceOf(listed[len(listed)-1].Key)
		c.inventoryChanged()
	}
	return c, nil
}

func (r *Repository) readCatalogDocument(ctx context.Context, timeline, key string) (d catalogDocument, err error) {
	if _, err := r.readDocument(ctx, key, &d); err != nil {
		return d, err
	}
	if d.Timeline != timeline || d.Sequence != sequenceOf(key) || len(d.Inventory) == 0 {
		return d, errDamaged(key, "is not the catalog that its name says")
	}
	return d, nil
}

// loadCatalog reads a stored catalog and the first intact copy of its inventory.
func (r *Repository) loadCatalog(ctx context.Context, t Timeline, key string) (*Catalog, error) {
	d, err := r.readCatalogDocument(ctx, t.ID, key)
	if err != nil {
		return nil, err
	}
	c := &Catalog{
		Timeline: t, Sequence: d.Sequence, Time: d.Time, Since: d.Since, Expired: d.Expired, Verified: d.Verified,
		hash: d.Hash, highest: d.Sequence, verifications: d.Verifications, OwnerMark: d.OwnerMark,
	}
	var skipped []error
	for _, o := range d.Inventory {
		if err := c.checkObject(&o); err != nil {
			return nil, errDamaged(key, "is corrupt: %v", err)
		}
		text, err := r.ReadAll(ctx, o)
		if errs.CodeOf(err) == errs.Corrupt {
			skipped = append(skipped, err)
			continue
		}
		if err != nil {
			return nil, err
		}
		if err := c.parseInventory(text, d.Ends); err != nil {
			return nil, errDamaged(o.Key, "is corrupt: %v", err)
		}
		c.saved = savedCatalog{sequence: d.Sequence, time: d.Time, inventory: d.Inventory, skipped: skipped}
		return c, nil
	}
	return nil, skipped[0]
}

// parseInventory fills an empty catalog from an inventory and the ends of its chains.
func (c *Catalog) parseInventory(text []byte, ends []End) error {
	var d inventoryDocument
	if err := json.Unmarshal(text, &d); err != nil {
		return err
	}
	for _, stored := range d.Chains {
		if stored == nil {
			return errs.New(errs.Invalid, "a chain is null")
		}
		chain := c.ensureChain(stored.ID)
		chain.Breaks, chain.Marks = stored.Breaks, stored.Marks
		if err := c.addLogObjects(stored.Chunks, stored.Segments); err != nil {
			return err
		}
	}
	for _, end := range ends {
		c.ensureChain(end.Chain).End = end
	}
	c.Metas, c.Cursors, c.Points, c.Erasures, c.garbage = d.Metas, d.Cursors, d.Points, d.Erasures, d.Garbage
	c.Owners = d.Owners
	for o := range c.objects() {
		if err := c.checkObject(o); err != nil {
			return err
		}
	}
	return nil
}

// loadCheckpoint applies the checkpoint at key if it continues c, and otherwise marks c as broken.
func (r *Repository) loadCheckpoint(ctx context.Context, c *Catalog, key string) error {
	var d checkpointDocument
	hash, err := r.readDocument(ctx, key, &d)
	switch {
	case err != nil && errs.CodeOf(err) != errs.Corrupt:
		return err
	case err != nil:
	case d.Timeline != c.Timeline.ID || d.Sequence != sequenceOf(key):
		err = errDamaged(key, "is not the checkpoint that its name says")
	case d.Previous == c.hash:
		if err := c.apply(&d, hash); err != nil {
			return errDamaged(key, "is inconsistent with the earlier checkpoints: %v", err)
		}
		return nil
	default:
		err = errDamaged(key, "does not continue checkpoint %d", c.Sequence)
		if d.Sequence > c.Sequence+1 {
			err = errDamaged(sequenceKey(checkpointPrefix(c.Timeline.ID), c.Sequence+1), "is missing")
		}
		// A restore to an earlier time must still honor later erasures and revocations.
		c.addErasures(&d.Checkpoint)
		c.laterTime = d.Time
		if d.Meta != nil && c.checkObject(&d.Meta.Object) == nil {
			c.laterMeta = d.Meta
		}
	}
	c.highest = max(c.highest, sequenceOf(key))
	if c.Broken == nil {
		c.Broken = err
	}
	return nil
}

// saveCatalog stores c as a catalog, and its inventory if that has changed.
func (r *Repository) saveCatalog(ctx context.Context, c *Catalog) error {
	d := catalogDocument{
		Timeline: c.Timeline.ID, Sequence: c.Sequence, Time: c.Time, Hash: c.hash, Since: c.Since, Expired: c.Expired,
		Verified: c.Verified, Verifications: c.verifications, Inventory: c.saved.inventory, OwnerMark: c.OwnerMark,
	}
	for _, chain := range c.Chains {
		d.Ends = append(d.Ends, chain.End)
	}
	if d.Inventory == nil {
		text, err := json.Marshal(inventoryDocument{c.Chains, c.Metas, c.Cursors, c.Points, c.Erasures, c.garbage, c.Owners})
		if err != nil {
			return err
		}
		for range inventoryCopies {
			o, err := r.uploadBytes(ctx, inventoryPrefix(c.Timeline.ID), c.Sequence, text)
			if err != nil {
				return err
			}
			d.Inventory = append(d.Inventory, o)
		}
	}
	stored, _, err := r.encodeDocument(d)
	if err != nil {
		return err
	}
	if err := r.store.Put(ctx, sequenceKey(catalogPrefix(c.Timeline.ID), c.Sequence), stored); err != nil {
		return err
	}
	c.saved = savedCatalog{sequence: c.Sequence, time: c.Time, inventory: d.Inventory}
	return nil
}
