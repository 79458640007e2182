package gateway

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
)

// maxOwnerBytes is the length of the longest subject that is stored verbatim as a cursor's owner.
const maxOwnerBytes = 96

// cursorOwner returns the owner of the cursors that the caller creates, or "" for an anonymous caller. It is the
// caller's subject, or a digest of it if it is long or JSON would escape it, which bounds the stored size.
func cursorOwner(caller Caller) string {
	if caller.Identity == nil {
		return ""
	}
	subject := caller.Identity.Subject
	escaped := func(r rune) bool { return r < ' ' || r > '~' || strings.ContainsRune(`"\<>&`, r) }
	if len(subject) <= maxOwnerBytes && !strings.ContainsFunc(subject, escaped) {
		return subject
	}
	sum := sha256.Sum256([]byte(subject))
	return "sha256:" + hex.EncodeToString(sum[:])
}

// isForeign reports whether the cursor belongs to a subject other than the caller.
func (c Cursor) isForeign(caller Caller) bool { return c.Owner != "" && c.Owner != cursorOwner(caller) }

// authorize returns an error unless the caller may move and delete the cursor.
func (c cursorsServer) authorize(caller Caller, cursor Cursor) error {
	if !cursor.isForeign(caller) {
		return nil
	}
	return c.auth.Authorize(caller, authz.ShareCursor, []byte(cursor.Name))
}

// mayView reports whether the caller may see the cursor's position.
func (c cursorsServer) mayView(caller Caller, cursor Cursor) bool {
	return !cursor.isForeign(caller) || c.auth.IsAllowed(caller, authz.Observe, nil) ||
		c.auth.IsAllowed(caller, authz.ShareCursor, []byte(cursor.Name))
}

// authorizeChange authorizes a change of the named cursor, and reports whether it exists. Unless the caller owns it,
// the decision waits for the changes made on other nodes, where another subject may have just created the cursor.
func (c cursorsServer) authorizeChange(ctx context.Context, name string) (exists bool, err error) {
	caller := admin.CallerOf(ctx)
	if cursor, exists := c.cursors.Cursor(name); exists && cursor.Owner == cursorOwner(caller) {
		return true, nil
	}
	if err := c.refresh(ctx); err != nil {
		return false, err
	}
	cursor, exists := c.cursors.Cursor(name)
	return exists, c.authorize(caller, cursor)
}
