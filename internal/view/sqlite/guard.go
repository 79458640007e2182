package sqlite

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// ErrTextWork is returned for a call that exceeds Limits.TextWork.
var ErrTextWork = errors.New("the arguments are too long")

// quadratic lists the built-in functions whose time can be the product of the lengths of their first two arguments. SQLite
// cannot interrupt a function, so a single call with long arguments could occupy a CPU for days.
var quadratic = [...]struct {
	name  string
	arity int
}{
	{"like", 2}, {"like", 3}, {"glob", 2}, {"instr", 2}, {"replace", 3}, {"trim", 2}, {"ltrim", 2}, {"rtrim", 2}, {"unhex", 2},
	{"json_patch", 2}, {"jsonb_patch", 2},
}

// guarded is the user data of a function's replacement.
type guarded struct {
	// wildcards is first, because the planner expects the user data of GLOB to start with them.
	wildcards [3]byte
	builtin   uintptr // SQLite's own definition
}

// guards has an element for each of quadratic. It is global so that its address is stable.
var guards [len(quadratic)]guarded

// findBuiltins fills guards and dateBuiltins.
var findBuiltins = sync.OnceValue(func() error {
	c, err := Open(Memory)
	if err != nil {
		return err
	}
	defer c.Close()
	for i, f := range quadratic {
		builtin, err := c.definitionOf(f.name, f.arity)
		if err != nil {
			return err
		}
		guards[i] = guarded{[3]byte{'*', '?', '['}, builtin}
	}
	for i, f := range dateFunctions {
		if dateBuiltins[i], err = c.definitionOf(f.name, f.arity); err != nil {
			return err
		}
	}
	return nil
})

// definitionOf returns the address of a function's definition. SQLite's API does not expose it, but a compiled call
// refers to it.
func (c *Conn) definitionOf(name string, arity int) (uintptr, error) {
	s, err := c.Prepare("select " + Quote(name) + "(?" + strings.Repeat(", ?", arity-1) + ")")
	if err != nil {
		return 0, err
	}
	defer s.Close()
	program := s.program()
	i := slices.IndexFunc(program, func(op lib.TOp) bool { return op.Fopcode == lib.OP_Function })
	if i < 0 {
		return 0, fmt.Errorf("cannot find SQLite's function %s", name)
	}
	return at[lib.Tsqlite3_context](*(*uintptr)(unsafe.Pointer(&program[i].Fp4))).FpFunc, nil
}

// guardFunctions replaces the quadratic functions with one that checks the arguments first, and the date functions
// with one that has a short path.
func (c *Conn) guardFunctions() error {
	if err := findBuiltins(); err != nil {
		return err
	}
	if err := c.replaceDateFunctions(); err != nil {
		return err
	}
	for i := range guards {
		d := at[lib.TFuncDef](guards[i].builtin)
		flags := lib.SQLITE_UTF8 | lib.SQLITE_DETERMINISTIC | int32(d.FfuncFlags&(lib.SQLITE_SUBTYPE|lib.SQLITE_RESULT_SUBTYPE))
		rc := lib.Xsqlite3_create_function_v2(c.tls, c.db, d.FzName, int32(d.FnArg), flags,
			uintptr(unsafe.Pointer(&guards[i])), callback(onGuardedFunction), 0, 0, 0)
		if err := c.check(rc); err != nil {
			return err
		}
	}
	// The planner turns a prefix into a range of an index only for a function with these flags, which the API cannot set.
	glob, err := c.definitionOf("glob", 2)
	if err == nil {
		at[lib.TFuncDef](glob).FfuncFlags |= lib.SQLITE_FUNC_LIKE | lib.SQLITE_FUNC_CASE
	}
	return err
}

// planWithParameters sets whether the planner may use the values of parameters, at the cost of compiling the statement for
// each execution. That is worthwhile only for the pattern of GLOB, so onAuthorize enables it for the rest of a compilation
// that finds one. Unlike SQLITE_DBCONFIG_ENABLE_QPSG, this does not invalidate the other statements.
func (c *Conn) planWithParameters(enabled bool) {
	db := at[lib.Tsqlite3](c.db)
	if enabled {
		db.Fflags &^= lib.SQLITE_EnableQPSG
	} else {
		db.Fflags |= lib.SQLITE_EnableQPSG
	}
}

func onGuardedFunction(tls *libc.TLS, ctx uintptr, argc int32, argv uintptr) {
	c := connOf(tls)
	if (Result{c, ctx}).interrupt() {
		return
	}
	definition := at[guarded](lib.Xsqlite3_user_data(tls, ctx)).builtin
	builtin := at[lib.TFuncDef](definition)
	work := int64(1)
	for _, arg := range slice[uintptr](argv, 2) {
		if kind := (Value{tls, arg}).Kind(); kind == Text || kind == Blob {
			work *= int64(lib.Xsqlite3_value_bytes(tls, arg))
		}
	}
	if work > c.sandbox.TextWork {
		err := fmt.Errorf("%w for %s: the product of their lengths exceeds %d", ErrTextWork, libc.GoString(builtin.FzName), c.sandbox.TextWork)
		lib.Xsqlite3_result_error_code(tls, ctx, c.fail(err))
		return
	}
	callBuiltin(tls, definition, ctx, argc, argv)
}

// callBuiltin lets SQLite's own function, whose definition is at the given address, answer a call of its replacement.
func callBuiltin(tls *libc.TLS, definition, ctx uintptr, argc int32, argv uintptr) {
	context := at[lib.Tsqlite3_context](ctx)
	replacement := context.FpFunc
	context.FpFunc = definition // the function reads its options from there
	callable[func(*libc.TLS, uintptr, int32, uintptr)](at[lib.TFuncDef](definition).FxSFunc)(tls, ctx, argc, argv)
	context.FpFunc = replacement
}
