package subscription

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// ReadMirrorTables connects to the target of a mirror.
func ReadMirrorTables(
	ctx context.Context, open Factory, id string, s *resource.Subscription,
) (tabledef.RowReader, error) {
	unsupported := errs.New(errs.Unsupported, "this build cannot read the tables of a %s mirror", s.To.Kind())
	if open == nil {
		return nil, unsupported
	}
	to, err := open(s)
	if err != nil {
		return nil, err
	}
	mirror, ok := to.TxSink.(Mirror)
	if !ok {
		to.TxSink.Close()
		return nil, unsupported
	}
	reader, err := mirror.ReadTables(ctx, id)
	if err != nil {
		mirror.Close()
		return nil, err
	}
	return mirrorReader{reader, mirror}, nil
}

// mirrorReader is a reader that owns its sink.
type mirrorReader struct {
	tabledef.RowReader
	sink Mirror
}

// Close closes the reader and the sink.
func (r mirrorReader) Close() {
	r.RowReader.Close()
	r.sink.Close()
}
