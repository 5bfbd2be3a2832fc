// SPDX-License-Identifier: Apache-2.0

package conditions

import (
	"errors"
	"time"
)

// InternalError is the reason for a condition that is Unknown because of an unexpected error.
const InternalError = "InternalError"

// NameConflict is the reason for a condition that is False because an unrelated object has the name of a child object.
const NameConflict = "NameConflict"

// NameInUse returns a *FailureError with the reason NameConflict.
func NameInUse(kind, name string) error {
	return Failure(NameConflict, errors.New(kind+" "+name+" already exists and does not belong to this cluster, so it "+
		"is left unchanged; rename that object, or use another Cluster name or namespace"))
}

// WaitError reports that the controller is waiting for the user or another controller.
type WaitError struct {
	// Reason is the condition reason, in CamelCase.
	Reason string
	// Message describes the missing prerequisite and how to provide it.
	Message string
	// After is the requeue delay. It is 0 if a watch triggers the next reconcile.
	After time.Duration
}

// Error returns the message.
func (e *WaitError) Error() string { return e.Message }

// Waiting returns a *WaitError.
func Waiting(reason, message string, after time.Duration) error {
	return &WaitError{Reason: reason, Message: message, After: after}
}

// FailureError is an error with a known cause, which sets a condition to False instead of Unknown.
type FailureError struct {
	// Reason is the condition reason, in CamelCase.
	Reason string
	err    error
}

// Error returns the message of the wrapped error.
func (e *FailureError) Error() string { return e.err.Error() }

// Unwrap returns the wrapped error.
func (e *FailureError) Unwrap() error { return e.err }

// Failure wraps err in a *FailureError. It returns nil if err is nil.
func Failure(reason string, err error) error {
	if err == nil {
		return nil
	}
	return &FailureError{Reason: reason, err: err}
}

// FromError converts a non-nil error to a result: False with the error's reason for a *WaitError or *FailureError, and
// Unknown with reason InternalError otherwise. Except for a *WaitError, the message is filtered by [Stable].
func FromError(err error) Result {
	if wait, ok := errors.AsType[*WaitError](err); ok {
		return False(wait.Reason, wait.Message)
	}
	if failure, ok := errors.AsType[*FailureError](err); ok {
		return False(failure.Reason, Stable(err.Error()))
	}
	return Unknown(InternalError, Stable(err.Error()))
}
