package index

import "sort"

// skipInterval is the distance between the rows in skipRows, and therefore the longest walk along a list.
const skipInterval = 64

// skipRows lets a search enter the linked lists of an active table near its target. It has every skipInterval-th row of
// each list, by the list's first row. Most lists are shorter, and take no memory.
type skipRows map[uint32][]uint32

// add records that row i has become element number count of a list, counting from 1.
func (s skipRows) add(first, i, count uint32) {
	if count%skipInterval == 0 {
		s[first] = append(s[first], i)
	}
}

// narrow returns a short part of the list from first to last that contains the last row before a target and the first row
// that has reached it, if they exist.
func (s skipRows) narrow(first, last uint32, reached func(i uint32) bool) (from, to uint32) {
	rows := s[first]
	n := sort.Search(len(rows), func(n int) bool { return reached(rows[n]) })
	if n > 0 {
		first = rows[n-1]
	}
	if n < len(rows) {
		last = rows[n]
	}
	return first, last
}
