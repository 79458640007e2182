package query

import (
	"time"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// The types in this file are part of the peer protocol.

// forwardedQuery is the request of methodForward.
type forwardedQuery struct {
	// Request is an encoded QueryRequest.
	Request []byte          `json:"request"`
	Caller  forwardedCaller `json:"caller"`
	// Rules is the sender's Cluster.RulesIndex.
	Rules uint64 `json:"rules"`
}

// forwardedResult is the response of methodForward.
type forwardedResult struct {
	// Parts has each encoded QueryResponse, unless Failure is set.
	Parts   [][]byte        `json:"parts,omitempty"`
	Failure *forwardedError `json:"failure,omitempty"`
}

// forwardedCaller is a caller whom the forwarding node has authenticated. It contains no secret.
type forwardedCaller struct {
	Local    bool               `json:"local,omitempty"`
	Identity *forwardedIdentity `json:"identity,omitempty"`
}

// forwardedIdentity has the fields of authz.Identity.
type forwardedIdentity struct {
	Subject    string          `json:"subject,omitempty"`
	Groups     []string        `json:"groups,omitempty"`
	GroupsNote string          `json:"groups_note,omitempty"`
	AuthMethod string          `json:"auth_method,omitempty"`
	TokenID    string          `json:"token_id,omitempty"`
	Expires    time.Time       `json:"expires,omitzero"`
	Admin      bool            `json:"admin,omitempty"`
	Server     bool            `json:"server,omitempty"`
	AuthErr    *forwardedError `json:"auth_error,omitempty"`
	Addr       string          `json:"addr,omitempty"`
	Program    string          `json:"program,omitempty"`
}

func forwardedCallerOf(c gateway.Caller) forwardedCaller {
	forwarded := forwardedCaller{Local: c.Local}
	if i := c.Identity; i != nil {
		forwarded.Identity = &forwardedIdentity{
			Subject: i.Subject, Groups: i.Groups, GroupsNote: i.GroupsNote, AuthMethod: i.AuthMethod, TokenID: i.TokenID,
			Expires: i.Expires, Admin: i.Admin, Server: i.Server, AuthErr: forwardedErrorOf(i.AuthErr),
			Addr: i.Addr, Program: i.Program,
		}
	}
	return forwarded
}

func (f forwardedCaller) caller() gateway.Caller {
	c := gateway.Caller{Local: f.Local}
	if i := f.Identity; i != nil {
		c.Identity = &authz.Identity{
			Subject: i.Subject, Groups: i.Groups, GroupsNote: i.GroupsNote, AuthMethod: i.AuthMethod, TokenID: i.TokenID,
			Expires: i.Expires, Admin: i.Admin, Server: i.Server, AuthErr: i.AuthErr.err(),
			Addr: i.Addr, Program: i.Program,
		}
	}
	return c
}

// forwardedError has the parts of an error that a client receives. Nil stands for no error.
type forwardedError struct {
	Code    errs.Code         `json:"code"`
	Message string            `json:"message"`
	Details map[string]string `json:"details,omitempty"`
}

func forwardedErrorOf(err error) *forwardedError {
	if err == nil {
		return nil
	}
	e := errs.As(err)
	return &forwardedError{e.Code, e.Message, e.Details}
}

func (f *forwardedError) err() error {
	if f == nil {
		return nil
	}
	return &errs.Error{Code: f.Code, Message: f.Message, Details: f.Details}
}
