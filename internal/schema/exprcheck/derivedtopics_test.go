package exprcheck

import "testing"

// derivedCatalog returns a catalog in which t copies the topic out, which is derived from the deployment's topic, in.
func derivedCatalog(t *testing.T, d deployment, mapping string) *Catalog {
	t.Helper()
	sources := map[string]*Sources{"in": d.catalog(t).sources["t"], "out": {}, "t": {}}
	for name, events := range map[string]string{"out": "topic: in, " + mapping, "t": "topic: out"} {
		source := parse(t, "yaml kind: source, topic: "+name+", events: {"+events+"}")
		sources[name].Derivations = append(sources[name].Derivations, source)
	}
	return NewCatalog(sources)
}

func TestDerivedTopicsInheritTypes(t *testing.T) {
	const first = "Closed: {reason: string}, Saved 0: {by: string, net: decimal, items: [{buyer: string}]}"
	d := deployment{running: first, candidate: first + ", Saved 1: {author: string, net: decimal, items: [{user: string}]}"}
	for _, mapping := range []string{"key: key", "type: Copied", "types: [Saved], data: data"} {
		c := derivedCatalog(t, d, mapping)
		expect(t, c, VersionNotCovered+"!", `owners data.by`)
		expect(t, c, "", `owners data.by, data.author`)
		expect(t, c, OperandType, `value data.net + data.net`)
		expect(t, c, UnknownField+"?", `value data.earlier`)
		expectColumns(t, c, map[string]string{`view columns: [net]`: "decimal"})
		if got := c.CheckAgainst(parse(t, `owners data.by`), "in"); len(got) != 1 {
			t.Errorf("%s: got %v, want one finding for the input topic", mapping, got)
		}
	}
	expect(t, derivedCatalog(t, d, "where: schema_version == 0"), "", `owners data.by`)

	// Every item has version 0.
	c := derivedCatalog(t, d, "split: data.items")
	expect(t, c, VersionNotCovered+"!", `owners data.buyer`, `owners 'schema_version == 0 ? data.buyer : data.user'`)
	expect(t, c, "", `owners data.buyer, data.user`)

	d.candidate = first + ", Saved 1: {items: [{buyer: string, note: string}]}"
	expect(t, derivedCatalog(t, d, "split: data.items"), "", `value data.note`)
}

func TestReadersOfComputedEventsAreUnchecked(t *testing.T) {
	for _, mapping := range []string{`data: '{"a": data.address}'`, `type: 'By{data.by}'`} {
		c := derivedCatalog(t, deployment{candidate: shop}, mapping)
		expect(t, c, "unchecked?", `owners data.a.city`, `view types: [Other], columns: {a: data.a, b: data.b}`)
		expect(t, c, "", `owners key`)
		expect(t, derivedCatalog(t, deployment{candidate: shop, isOld: true}, mapping), "", `owners data.a.city`)
	}
}
