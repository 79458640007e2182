package tables

import (
	"encoding/json"
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/indexes"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// schemaChange runs the statements of one transaction that changes the schema. None of them reads or writes more than a
// small b-tree: large ones arrive complete from an indexBuild, and leave in hidden tables.
type schemaChange struct {
	w  *Writer
	db *dbfile.Conn
	// discarded lists the hidden tables that the dropper must receive with the commit.
	discarded []*hiddenTable
}

// newSchemaChange prepares a change of the schema.
func (w *Writer) newSchemaChange(db *dbfile.Conn) *schemaChange {
	db.CloseStatements()
	return &schemaChange{w: w, db: db}
}

// migrate drops some tables, and gives others their assignments. A table that gives up a public name first takes its
// internal one, because its new name may still belong to another. No other is renamed, since that parses the whole
// schema.
//
// If view a is renamed to b while b is renamed to c, the first rename would otherwise fail because b exists.
func (c *schemaChange) migrate(dropped []*Table, changed []Assignment) error {
	for _, t := range dropped {
		if err := c.dropTable(t); err != nil {
			return err
		}
	}
	interim := make([]Definition, len(changed))
	for i, a := range changed {
		if a.IsNew {
			continue
		}
		was := &a.Table.Def
		interim[i] = *was
		interim[i].Serving = was.Serving && a.Def.Serving && was.Name == a.Def.Name
		interim[i].HistoryHidden = was.HistoryHidden || a.Def.HistoryHidden
		if err := c.rename(a.Table, was, &interim[i]); err != nil {
			return err
		}
	}
	for i := range changed {
		if err := c.assign(&changed[i], &interim[i]); err != nil {
			return err
		}
	}
	return nil
}

// assign creates the table of an assignment, or alters it from another definition.
func (c *schemaChange) assign(a *Assignment, from *Definition) (err error) {
	if a.IsNew {
		err = a.Table.create(c.db, a.Table.namesUnder(&a.Def))
	} else {
		err = c.rename(a.Table, from, &a.Def)
	}
	if err != nil {
		return err
	}
	if err := c.changeIndexes(a); err != nil {
		return err
	}
	encoded, err := json.Marshal(&a.Def)
	if err != nil {
		return err
	}
	return c.db.Exec(`update "@tables" set definition = ? where id = ?`, string(encoded), a.Table.id)
}

// rename changes the names of a table from those of one definition to those of another.
func (c *schemaChange) rename(t *Table, from, to *Definition) error {
	was, next := t.namesUnder(from), t.namesUnder(to)
	pairs := [][2]string{{was.Rows, next.Rows}, {was.History, next.History}}
	if len(from.Spec.Search) > 0 {
		pairs = append(pairs, [2]string{was.Search, next.Search})
	}
	for _, pair := range pairs {
		if pair[0] == pair[1] {
			continue
		}
		if err := c.db.Raw().Exec("alter table " + pair[0] + " rename to " + pair[1]); err != nil {
			return err
		}
		if err := c.w.resetStatistics(c.db, t, pair[0], pair[1]); err != nil {
			return err
		}
	}
	return nil
}

// changeIndexes drops and adds the indexes of an assignment, and ends and starts its builds.
func (c *schemaChange) changeIndexes(a *Assignment) error {
	t, names := a.Table, a.Table.namesUnder(&a.Def)
	for _, x := range a.removed {
		if err := x.Drop(c.db, names, c.drop); err != nil {
			return err
		}
	}
	for _, x := range a.added {
		if err := c.addIndex(t, names, x); err != nil {
			return err
		}
	}
	if err := c.endBuilds(t, a.builds); err != nil {
		return err
	}
	for _, b := range a.builds {
		if slices.Contains(t.builds, b) {
			continue
		}
		if err := b.Start(c.db, names); err != nil {
			return err
		}
		if err := register(c.db, b.Hidden); err != nil {
			return err
		}
	}
	if a.IsNew || len(a.removed)+len(a.added) == 0 {
		return nil
	}
	return c.w.resetStatistics(c.db, t, names.Rows, names.Rows)
}

func (c *schemaChange) addIndex(t *Table, names indexes.Names, x indexes.Index) error {
	if b := indexes.FindBuild(t.builds, x); b != nil {
		return b.Adopt(c.db, names)
	}
	return x.Create(c.db, names)
}

// endBuilds drops the triggers and the hidden tables of a table's builds, except those to keep.
func (c *schemaChange) endBuilds(t *Table, keep []*indexes.Build) error {
	for _, b := range t.builds {
		if slices.Contains(keep, b) {
			continue
		}
		if err := b.DropTriggers(c.db); err != nil {
			return err
		}
		if err := c.dropHidden(&hiddenTable{id: b.Hidden}); err != nil {
			return err
		}
	}
	return nil
}

func (c *schemaChange) dropTable(t *Table) error {
	if err := c.endBuilds(t, nil); err != nil {
		return err
	}
	names := []string{t.Names.Rows, t.Names.History, t.InternalName(" sources"), t.InternalName(" dirty"), t.InternalName(" unindexed")}
	if len(t.Def.Spec.Search) > 0 {
		names = append(names, t.Names.Search)
	}
	return c.unregister(t.id, append(names, t.summaries.Names()...)...)
}

func (c *schemaChange) dropHidden(h *hiddenTable) error {
	return c.unregister(h.id, h.internal(""), h.internal(resource.SearchSuffix), h.internal(" unindexed"))
}

// unregister deletes a row of @tables, and drops the tables that belong to it.
func (c *schemaChange) unregister(id int64, names ...string) error {
	for _, name := range names {
		if err := c.drop("table", name); err != nil {
			return err
		}
	}
	return c.db.Exec(`delete from "@tables" where id = ?`, id)
}

// selectTrees returns the b-trees of an index, of a table and its indexes, or of a full-text table, which has no root
// page itself.
const selectTrees = `select name from sqlite_schema where rootpage > 0 and (?1 in (name, tbl_name) or
	name in (?1 || '_data', ?1 || '_idx', ?1 || '_content', ?1 || '_docsize') and
	exists (select 1 from sqlite_schema where name = ?1 and rootpage = 0))`

// drop drops a "table" or an "index" with a quoted name, if it exists. Its large b-trees move to hidden tables first.
func (c *schemaChange) drop(kind, name string) error {
	var trees []string
	err := c.db.Query(selectTrees, func(row *sqlite.Stmt) error {
		trees = append(trees, row.Column(0).Text())
		return nil
	}, sqlite.Unquote(name))
	if err != nil {
		return err
	}
	for _, tree := range trees {
		if err := c.discardIfLarge(tree); err != nil {
			return err
		}
	}
	return c.db.Raw().Exec("drop " + kind + " if exists " + name)
}

func (c *schemaChange) discardIfLarge(name string) error {
	isLarge, err := c.db.Raw().HasPages(name, c.w.largePages)
	if err != nil || !isLarge {
		return err
	}
	tree, err := c.db.Raw().Tree(name)
	if err != nil {
		return err
	}
	h := &hiddenTable{id: c.w.lastID.Add(1)}
	h.tree, err = tree.MoveToNew(sqlite.Unquote(h.internal("")))
	if err != nil {
		return err
	}
	c.discarded = append(c.discarded, h)
	return register(c.db, h.id)
}
