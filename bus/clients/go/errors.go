package kubus

import (
	"errors"
	"fmt"
)

// Error is a failure that the cluster reported, or that the library found in its place.
type Error struct {
	// Reason is that of a Kubernetes Status: "NotFound", "AlreadyExists", "Conflict", "Invalid", "Forbidden", "Timeout"…
	Reason  string
	Message string
}

func (e *Error) Error() string { return e.Message }

// Reason returns the reason of the *Error in err's chain, or "".
func Reason(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Reason
	}
	return ""
}

// ErrClosed ends calls and feeds after Cluster.Close.
var ErrClosed = errors.New("the connection to the cluster is closed")

func errorf(reason, format string, args ...any) *Error {
	return &Error{reason, fmt.Sprintf(format, args...)}
}
