package fields

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// reservedPrefix starts the names that SDKs declare only to mark an object without fields.
const reservedPrefix = "_gesta_"

// maxComparedPairs limits the work of Lacks, which two recursive messages could make quadratic.
const maxComparedPairs = 1 << 16

// Lacks returns the paths of the first few fields that other declares and s would drop, named as in Dropped.Paths. It
// finds none below a value for which either set accepts anything.
func (s *Set) Lacks(other *Set) []string {
	c := comparison{reader: s, writer: other, visited: map[[2]int]bool{}}
	c.compare(root, root, "")
	return c.lacking
}

// comparison walks the graphs of two sets together.
type comparison struct {
	reader, writer *Set
	visited        map[[2]int]bool
	lacking        []string
}

// compare compares the nodes that the two sets have for a path, in which a period precedes each name.
func (c *comparison) compare(readerAt, writerAt int, path string) {
	pair := [2]int{readerAt, writerAt}
	switch {
	case writerAt == none, c.visited[pair], len(c.lacking) == maxDroppedPaths, len(c.visited) == maxComparedPairs:
		return
	case readerAt == none:
		c.lacking = append(c.lacking, strings.TrimPrefix(path, "."))
		return
	}
	c.visited[pair] = true
	reader := &c.reader.Nodes[readerAt]
	writer := &c.writer.Nodes[writerAt]
	if reader.Numbers != nil && writer.Numbers != nil { // a binary message has no names, so a renamed field is kept
		for _, number := range slices.Sorted(maps.Keys(writer.Numbers)) {
			c.compare(reader.Numbers[number], writer.Numbers[number], path+".#"+strconv.Itoa(int(number)))
		}
		return
	}
	if reader.Items != none {
		c.compare(reader.Items, writer.Items, path+"[]")
	}
	if reader.Names == nil {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(writer.Names)) {
		if !strings.HasPrefix(name, reservedPrefix) {
			c.compare(c.reader.named(reader, name), writer.Names[name], path+"."+name)
		}
	}
	if reader.Other != none { // a writer that merely tolerates other members has not declared any
		c.compare(reader.Other, writer.Other, path+".*")
	}
}
