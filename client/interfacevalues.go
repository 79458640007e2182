package client

import (
	"reflect"
	"strconv"
)

var anyType = reflect.TypeFor[any]()

// lostVariants returns the values in the interfaces of v whose types no receiver could recover. v has been encoded.
// A type with its own encoding or decoding may store a name.
func lostVariants(v reflect.Value) (all *valueError) {
	if !v.IsValid() || hasOwnJSON(v.Type()) {
		return nil
	}
	switch v.Kind() {
	case reflect.Pointer:
		return lostVariants(v.Elem())
	case reflect.Interface:
		held := heldValue(v)
		if held.IsValid() && !hasOwnJSON(held.Type()) && (v.Type() != anyType || held.Kind() == reflect.Struct) {
			return lostType(held.Type())
		}
		return lostVariants(held)
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && !isBytes(v); i++ {
			if problem := lostVariants(v.Index(i)); problem != nil {
				all = all.and(problem.at(strconv.Itoa(i)))
			}
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			if value.Type() == anyType { // the map stands for an object, whose keys imply the types
				value = value.Elem()
			}
			if problem := lostVariants(value); problem != nil {
				all = all.and(problem.at(keyText(key)))
			}
		}
	case reflect.Struct:
		for _, f := range jsonTypeOf(v.Type()).members {
			all = all.and(lostVariants(f.of(v)).under(f.key))
		}
	}
	return all
}

func hasOwnJSON(t reflect.Type) bool {
	j := jsonTypeOf(t)
	return j.marshals || j.unmarshals
}

// heldValue follows the pointers and interfaces that lead from v to a value. The result is invalid if one is nil.
func heldValue(v reflect.Value) reflect.Value {
	for v.Kind() == reflect.Interface || v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	return v
}

func lostType(t reflect.Type) *valueError {
	return refuse("holds a %v, but JSON does not record the type in an interface; "+
		"use a concrete type, or a pointer field for each alternative", t)
}
