package source

import (
	"context"
	"crypto/rand"
	"strings"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
)

// RewriteCheckpoint appends a full copy of the checkpoint stored under key, so that retention can delete the earlier
// events of its stream. A running worker treats the copy as another worker's write and reopens its feed from the stored
// checkpoint.
func RewriteCheckpoint(ctx context.Context, log interface {
	streamReader
	Append(ctx context.Context, commit *event.Commit) (event.Outcome, error)
}, key string,
) error {
	s, err := loadCheckpoint(ctx, log, key)
	if err != nil || s.revision == 0 {
		return err
	}
	name := strings.ToLower(rand.Text()[:13])
	if err := s.at.apply(s.at.writerPatch(name)); err != nil {
		return err
	}
	whole := s.at.encode()
	state := &event.State{Version: 1}
	state.Type, state.ContentType, state.Data = checkpointFullType, contentTypeJSON, whole
	c := event.NewSystem(event.Cursors, key, event.Expect{Kind: event.Exact, Revision: s.revision},
		&event.Event{ID: name, Type: checkpointPatchType, ContentType: contentTypeJSON, Data: whole}, state)
	c.FreesSpace = true
	_, err = log.Append(ctx, c)
	return err
}

// LoadCheckpoint returns a source's checkpoint from the shard that its worker writes to. The result is empty if no
// checkpoint has been written.
func LoadCheckpoint(ctx context.Context, log streamReader, source string) (Checkpoint, error) {
	s, err := loadCheckpoint(ctx, log, checkpointKey(source))
	if err != nil {
		return nil, err
	}
	return s.at.connectorState(), nil
}

// LoadHeartbeat returns the heartbeat in a source's checkpoint, or the zero value if there is no checkpoint.
func LoadHeartbeat(ctx context.Context, log streamReader, sourceID string) (coverage.Heartbeat, error) {
	s, err := loadCheckpoint(ctx, log, checkpointKey(sourceID))
	return s.at.coreState().Heartbeat, err
}
