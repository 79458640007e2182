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
var quadratic = []struct {
	name  string
	arity int
}{
	{"like", 2}, {"like", 3}, {"glob", 2}, {"instr", 2}, {"replace", 3}, {"trim", 2}, {"ltrim", 2}, {"rtrim", 2}, {"unhex", 2},
	{"json_patch", 2}, {"jsonb_patch", 2},
}

// builtins returns SQLite's definitions of those functions. Its API does not expose them, but a compiled call refers to one.
var builtins = sync.OnceValues(func() (definitions []*lib.TFuncDef, err error) {
	c, err := Open(Memory)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	for _, f := range quadratic {
		s, err := c.Prepare("select " + Quote(f.name) + "(?" + strings.Repeat(", ?", f.arity-1) + ")")
		if err != nil {
			return nil, err
		}
		program := s.program()
		i := slices.IndexFunc(program, func(op lib.TOp) bool { return op.Fopcode == lib.OP_Function })
		if i < 0 {
			return nil, fmt.Errorf("cannot find SQLite's function %s", f.name)
		}
		context := at[lib.Tsqlite3_context](*(*uintptr)(unsafe.Pointer(&program[i].Fp4)))
		definitions = append(definitions, at[lib.TFuncDef](context.FpFunc))
	}
	return definitions, nil
})

// guardFunctions replaces the quadratic functions with one that checks the arguments first.
func (c *Conn) guardFunctions() error {
	definitions, err := builtins()
	for _, d := range definitions {
		flags := lib.SQLITE_UTF8 | lib.SQLITE_DETERMINISTIC | int32(d.FfuncFlags&(lib.SQLITE_SUBTYPE|lib.SQLITE_RESULT_SUBTYPE))
		err = errors.Join(err, c.check(lib.Xsqlite3_create_function_v2(c.tls, c.db, d.FzName, int32(d.FnArg), flags,
			uintptr(unsafe.Pointer(d)), callback(onGuardedFunction), 0, 0, 0)))
	}
	return err
}

func onGuardedFunction(tls *libc.TLS, ctx uintptr, argc int32, argv uintptr) {
	c, context, definition := connOf(tls), at[lib.Tsqlite3_context](ctx), lib.Xsqlite3_user_data(tls, ctx)
	if (Result{c, ctx}).interrupt() {
		return
	}
	builtin, work := at[lib.TFuncDef](definition), int64(1)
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
	guard := context.FpFunc
	context.FpFunc = definition // the function reads its options from there
	(*(*func(*libc.TLS, uintptr, int32, uintptr))(unsafe.Pointer(&builtin.FxSFunc)))(tls, ctx, argc, argv)
	context.FpFunc = guard
}
