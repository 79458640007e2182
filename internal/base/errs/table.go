package errs

// Retry describes whether and how a request may be retried.
type Retry string

// The kinds of retry advice.
const (
	RetryNo        Retry = "no"                  // the same request will fail again
	RetryYes       Retry = "yes"                 // immediately, on another node
	RetryLater     Retry = "later"               // with backoff
	RetrySameID    Retry = "with the same id"    // the write may have succeeded; the ID makes a retry idempotent
	RetryAfterRead Retry = "after reading again" // with a new decision based on the current state
)

// Row describes a code and its mapping to each protocol.
type Row struct {
	Code    Code
	GRPC    uint32 // google.rpc.Code
	HTTP    int
	Exit    int // CLI exit code
	Retry   Retry
	Meaning string
	Remedy  string
}

// The google.rpc.Code values, repeated here to avoid a dependency on gRPC.
const (
	grpcInvalidArgument    = 3
	grpcDeadlineExceeded   = 4
	grpcNotFound           = 5
	grpcAlreadyExists      = 6
	grpcPermissionDenied   = 7
	grpcResourceExhausted  = 8
	grpcFailedPrecondition = 9
	grpcAborted            = 10
	grpcOutOfRange         = 11
	grpcUnimplemented      = 12
	grpcInternal           = 13
	grpcUnavailable        = 14
	grpcDataLoss           = 15
	grpcUnauthenticated    = 16
)

// The CLI's exit codes.
const (
	exitFailure   = 1
	exitUsage     = 2
	exitDenied    = 3
	exitRetryable = 4
	exitConflict  = 5
	exitMissing   = 6
	exitRejected  = 7
)

var table = []Row{
	{Invalid, grpcInvalidArgument, 400, exitUsage, RetryNo,
		"the request is malformed or out of range", "correct the field named in the error"},
	{Unauthenticated, grpcUnauthenticated, 401, exitDenied, RetryNo,
		"credentials are missing or invalid", "send a valid token or certificate"},
	{Forbidden, grpcPermissionDenied, 403, exitDenied, RetryNo,
		"the caller does not have permission", "ask an admin for the permission named in the error"},
	{NotFound, grpcNotFound, 404, exitMissing, RetryNo,
		"not found", "check the name"},
	{Gone, grpcNotFound, 410, exitMissing, RetryNo,
		"the requested item was deleted", "use another name, or recreate it"},
	{Exists, grpcAlreadyExists, 409, exitConflict, RetryNo,
		"the item already exists", "use the existing item, or choose another name"},
	{Conflict, grpcAborted, 409, exitConflict, RetryAfterRead,
		"an expected revision or an append condition is not met", "read again, then retry with the current revision or head"},
	{Rejected, grpcFailedPrecondition, 422, exitRejected, RetryNo,
		"the handler rejected the command", "see the handler's rejection code and message"},
	{TooLarge, grpcInvalidArgument, 413, exitUsage, RetryNo,
		"the request exceeds a limit", "send less data, or raise the limit named in the error if it is configurable"},
	{Busy, grpcResourceExhausted, 429, exitRetryable, RetryLater,
		"a queue or quota is full; nothing was written", "retry with backoff, or reduce concurrency"},
	{NoSpace, grpcResourceExhausted, 507, exitRetryable, RetryLater,
		"free disk space is below the minimum; nothing was written", "free up space on the volume named in the error"},
	{Trimmed, grpcOutOfRange, 410, exitMissing, RetryNo,
		"the events at this position have been deleted", "resume from the first retained position, which the error includes"},
	{NoLeader, grpcUnavailable, 503, exitRetryable, RetryYes,
		"this node is not the shard's leader, or no leader responded in time; nothing was written", "retry, on the leader if the error names one"},
	{Unavailable, grpcUnavailable, 503, exitRetryable, RetryLater,
		"the operation is temporarily unavailable; nothing was written", "retry with backoff; the message gives the cause"},
	{UnknownOutcome, grpcDeadlineExceeded, 504, exitRetryable, RetrySameID,
		"the write may or may not have been committed", "retry with the same ID to learn the outcome"},
	{Corrupt, grpcDataLoss, 500, exitFailure, RetryNo,
		"stored data failed its checksum", "restore the file named in the error from a replica or backup; see `gesta check`"},
	{Unsupported, grpcUnimplemented, 501, exitUsage, RetryNo,
		"this version does not support the feature or format", "upgrade to a newer version"},
	{Internal, grpcInternal, 500, exitFailure, RetryNo,
		"an internal error (a bug in Gesta)", "report it with the server's log"},
}

// Table returns the rows of all codes, in documentation order.
func Table() []Row { return append([]Row(nil), table...) }

// RowOf returns the row for c. An unknown code, such as one from a newer peer, gets the row of Internal under its own
// name.
func RowOf(c Code) Row {
	for _, row := range table {
		if row.Code == c {
			return row
		}
	}
	row := table[len(table)-1]
	row.Code = c
	return row
}
