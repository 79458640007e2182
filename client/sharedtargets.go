package client

import (
	"math/big"
	"reflect"
	"sync"
)

// maxSharedTargetBytes limits the JSON size of an object that is saved before each command.
const maxSharedTargetBytes = 4 << 10

// sharedTargets are the targets of the pointers that all results of Entity.New share. A replay cannot undo a change to
// one, and an entity cannot have its own copy, because a program may compare the pointers.
type sharedTargets []reflect.Value

// add adds a target if it can be saved cheaply and without a lock, and then the targets of its pointer fields.
func (targets *sharedTargets) add(v reflect.Value) {
	if !v.CanSet() || !isPlainData(v.Type(), 0) && v.Type() != reflect.TypeFor[big.Int]() {
		return
	}
	data := encoded(v) // nil for a cycle
	if data == nil || len(data) > maxSharedTargetBytes {
		return
	}
	*targets = append(*targets, v)
	for _, f := range jsonTypeOf(v.Type()).fields {
		if field := f.of(v); f.role == fieldStored && field.Kind() == reflect.Pointer {
			targets.add(field.Elem())
		}
	}
}

// save returns copies of the targets.
func (targets sharedTargets) save() (saved []reflect.Value) {
	for _, v := range targets {
		copied := reflect.New(v.Type()).Elem()
		if n, ok := reflect.TypeAssert[*big.Int](v.Addr()); ok {
			v = reflect.ValueOf(new(big.Int).Set(n)).Elem()
		}
		copied.Set(v)
		unshare(copied, 0)
		saved = append(saved, copied)
	}
	return saved
}

// restore undoes the changes since save. It writes only to modified targets, so concurrent readers are otherwise safe.
func (targets sharedTargets) restore(saved []reflect.Value) {
	for i, current := range targets.save() { // equal numbers are deeply equal only as copies
		if !reflect.DeepEqual(current.Interface(), saved[i].Interface()) {
			targets[i].Set(saved[i])
		}
	}
}

// isPlainData reports whether a type, apart from the targets of its pointers, has only exported data, and so no lock.
// A marshaler may take a lock, or omit the data that one guards.
func isPlainData(t reflect.Type, depth int) bool {
	if jsonTypeOf(t).marshals {
		return t == timeType
	}
	switch t.Kind() {
	case reflect.Pointer:
		return !implements[sync.Locker](t)
	case reflect.Func, reflect.Interface, reflect.Chan:
		return false
	case reflect.Array, reflect.Slice, reflect.Map:
		return depth < maxHiddenDepth && isPlainData(t.Elem(), depth+1)
	case reflect.Struct:
		for f := range t.Fields() {
			if !f.IsExported() || f.Tag.Get("json") == "-" || !isPlainData(f.Type, depth) {
				return false
			}
		}
	}
	return true
}
