package repository

import (
	"context"
	"crypto/sha256"
	"path"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Extend returns a catalog whose chains include the chunks that were uploaded after the last checkpoint. Watermarks do
// not move, so it affects only plans that take all that was shipped. The result cannot be passed to Commit.
func (r *Repository) Extend(ctx context.Context, c *Catalog) (*Catalog, error) {
	extended := c.WithDamaged()
	for _, chain := range extended.Chains {
		candidates, err := r.uncommittedChunks(ctx, c.Timeline.ID, chain)
		if err != nil {
			return nil, err
		}
		for _, candidate := range candidates {
			if candidate.First > chain.End.Index+1 || candidate.Last <= chain.End.Index {
				continue
			}
			if err := extended.addChunk(candidate.Chunk); err != nil {
				return nil, err
			}
			chain.End.Index, chain.End.Term, chain.End.Checksum = candidate.Last, candidate.Term, candidate.checksum
			if candidate.LastTime != 0 {
				chain.End.Offset, chain.End.Recorded = candidate.LastOffset, candidate.LastTime
			}
		}
	}
	return extended, nil
}

// uncommittedChunk is a chunk that no checkpoint names, with the checksum of its last entry.
type uncommittedChunk struct {
	Chunk
	checksum uint32
}

// uncommittedChunks returns the intact chunks that reach a chain's end or beyond, by first entry. It returns none if
// they disagree with the end or with each other, because a clone of the cluster then wrote some of them.
func (r *Repository) uncommittedChunks(ctx context.Context, timeline string, chain *Chain) (found []uncommittedChunk, err error) {
	listed, err := r.store.List(ctx, chunkPrefix(timeline, chain.ID.Shard), "")
	if err != nil {
		return nil, err
	}
	type identity struct {
		term     uint64
		checksum uint32
	}
	seen := map[uint64]identity{chain.End.Index: {chain.End.Term, chain.End.Checksum}}
	for _, o := range listed {
		name := path.Base(o.Key)
		if last := sequenceOf(name[min(len(name), sequenceDigits+1):]); last == 0 || last < chain.End.Index ||
			slices.ContainsFunc(chain.Chunks, func(c Chunk) bool { return c.Key == o.Key }) {
			continue
		}
		chunk, entries, err := r.readUncommitted(ctx, o.Key)
		if err != nil && errs.CodeOf(err) != errs.Corrupt {
			return nil, err
		}
		if err != nil || chunk.Chain != chain.ID {
			continue
		}
		for _, e := range entries {
			id := identity{e.Term, EntryChecksum(e)}
			if other, known := seen[e.Index]; known && other != id {
				return nil, nil
			}
			seen[e.Index] = id
		}
		found = append(found, uncommittedChunk{chunk, seen[chunk.Last].checksum})
	}
	return found, nil
}

// readUncommitted reads a chunk and derives its description. The checksums of its frames and records protect it.
func (r *Repository) readUncommitted(ctx context.Context, key string) (Chunk, []seglog.Entry, error) {
	stored, err := r.get(ctx, key)
	if err != nil {
		return Chunk{}, nil, err
	}
	content, err := r.decode(nil, stored)
	if err != nil {
		return Chunk{}, nil, errDamaged(key, "is corrupt: %v", err)
	}
	chain, entries, err := decodeChunk(content)
	if err != nil {
		return Chunk{}, nil, errDamaged(key, "is corrupt: %v", err)
	}
	o := Object{Key: key, Bytes: int64(len(content)), Parts: []Part{{Size: int64(len(stored)), SHA256: sha256.Sum256(stored)}}}
	return Chunk{Chain: chain, Span: spanOf(entries), Object: o}, entries, nil
}
