package sqlite

import (
	"unsafe"

	"modernc.org/libc"
	lib "modernc.org/sqlite/lib"
)

// Tokenizer is the name of the FTS5 tokenizer that every connection has. FTS5 applies it to both rows and queries.
const Tokenizer = "gesta"

var tokenizerMethods = lib.Tfts5_tokenizer{
	FxCreate: callback(onTokenizerCreate), FxDelete: callback(onShutdown), FxTokenize: callback(onTokenize),
}

// registerTokenizer follows https://sqlite.org/fts5.html#extending_fts5.
func (c *Conn) registerTokenizer() error {
	pointerType, freeType := c.cString("fts5_api_ptr")
	defer freeType()
	s, err := c.Prepare("select fts5(?)")
	if err != nil {
		return err
	}
	defer s.Close()
	if err := c.check(lib.Xsqlite3_bind_pointer(c.tls, s.p, 1, c.scratch, pointerType, 0)); err != nil {
		return err
	}
	if err := s.Exec(); err != nil {
		return err
	}
	api := *at[uintptr](c.scratch)
	name, freeName := c.cString(Tokenizer)
	defer freeName()
	type createFunc = func(tls *libc.TLS, api, name, userData, methods, destroy uintptr) int32
	create := callable[createFunc](at[lib.Tfts5_api](api).FxCreateTokenizer)
	return c.check(create(c.tls, api, name, 0, uintptr(unsafe.Pointer(&tokenizerMethods)), 0))
}

// onTokenizerCreate returns an arbitrary address, because the tokenizer has no state.
func onTokenizerCreate(tls *libc.TLS, _, _ uintptr, _ int32, out uintptr) int32 {
	*at[uintptr](out) = connOf(tls).db
	return lib.SQLITE_OK
}

func onTokenize(tls *libc.TLS, _, ctx uintptr, purpose int32, p uintptr, size int32, onToken uintptr) int32 {
	emit := callable[func(tls *libc.TLS, ctx uintptr, flags int32, term uintptr, size, start, end int32) int32](onToken)
	term := tls.Alloc(maxTermBytes)
	defer tls.Free(maxTermBytes)
	text := slice[byte](p, size)
	all := tokens(borrow(text), hasJSONEscapes(text))
	if purpose&lib.FTS5_TOKENIZE_QUERY == 0 {
		all = withJoinedWords(all)
	}
	for t := range all {
		var flags int32
		if t.isSynonym {
			flags = lib.FTS5_TOKEN_COLOCATED
		}
		n := copy(slice[byte](term, maxTermBytes), t.term)
		if rc := emit(tls, ctx, flags, term, int32(n), int32(t.start), int32(t.end)); rc != lib.SQLITE_OK {
			return rc
		}
	}
	return lib.SQLITE_OK
}
