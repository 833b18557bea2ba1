package kube

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// Unreachable is the error for an API server that gave no usable response: a refused or lost connection, the request timeout, a DNS or
// TLS failure, 429, 502, 503, 504, or 500 for a read.
type Unreachable struct {
	Cluster string
	Attempt string // the operation, such as "list pods"
	Err     error
}

func (e *Unreachable) Error() string {
	if httpStatusCode(e.Err) != 0 {
		return "cluster " + e.Cluster + " is unavailable: " + texts.SafeLine(e.Reason())
	}
	return "cluster " + e.Cluster + " is unreachable: " + texts.SafeLine(e.Reason())
}

// Reason returns the message without the cluster's name. Text from the server, a webhook or a credential plugin is not sanitised.
func (e *Unreachable) Reason() string { return fmt.Sprintf("%s: %v", e.Attempt, e.Err) }

func (e *Unreachable) Unwrap() error { return e.Err }

// UnreachableCluster returns the cluster's name, for callers that match this error through an interface.
func (e *Unreachable) UnreachableCluster() string { return e.Cluster }

// Forbidden is the error for rejected credentials: a 401, a missing RBAC permission, or a failed credential plugin.
type Forbidden struct {
	Cluster string
	Attempt string
	Err     error
}

func (e *Forbidden) Error() string {
	return "cluster " + e.Cluster + " " + texts.SafeLine(e.Reason())
}

// Reason returns the message without the cluster's name.
func (e *Forbidden) Reason() string {
	if apierrors.HasStatusCause(e.Err, causeMountedTokenRejected) { // the message has the remedy
		return fmt.Sprintf("refused to %s: %v", e.Attempt, e.Err)
	}
	return fmt.Sprintf("refused to %s: %v (check the credentials and the RBAC rules of this kubeconfig context)", e.Attempt, e.Err)
}

func (e *Forbidden) Unwrap() error { return e.Err }

// WithoutClusterName wraps err so that its message omits the cluster's name, for text that already names the cluster.
func WithoutClusterName(err error) error {
	if e, ok := errors.AsType[interface {
		error
		Reason() string
	}](err); ok {
		return reasonOnlyError{e.Reason(), err}
	}
	return err
}

// OneLineError is like WithoutClusterName, but also collapses the message to one line.
func OneLineError(err error) error {
	return reasonOnlyError{texts.SafeLine(WithoutClusterName(err).Error()), err}
}

type reasonOnlyError struct {
	reason string
	err    error
}

func (e reasonOnlyError) Error() string { return e.reason }

func (e reasonOnlyError) Unwrap() error { return e.err }

// requestError is a failed request that is neither Unreachable nor Forbidden.
type requestError struct {
	cluster   string
	operation string
	err       error
}

func (e requestError) Error() string {
	return "cluster " + e.cluster + ": " + texts.SafeLine(e.Reason())
}

// Reason returns the message without the cluster's name.
func (e requestError) Reason() string { return fmt.Sprintf("%s: %v", e.operation, e.err) }

func (e requestError) Unwrap() error { return e.err }

// FieldConflictError is the error for an apply that was rejected because other field managers own fields with different values.
type FieldConflictError struct {
	Cluster string
	Object  regions.ObjectRef
	Fields  []regions.FieldConflict // sorted by manager, then field
	Err     error
}

func (e *FieldConflictError) Error() string {
	fields := make([]string, len(e.Fields))
	for i, f := range e.Fields {
		fields[i] = fmt.Sprintf("field manager %s owns %s", texts.SafeValue(f.Manager), texts.SafeValue(f.Field))
	}
	return fmt.Sprintf("cluster %s: cannot apply %s: %s", e.Cluster, e.Object, strings.Join(fields, ", "))
}

func (e *FieldConflictError) Unwrap() error { return e.Err }

// ErrObjectChanged matches every ObjectChangedError with errors.Is.
var ErrObjectChanged = errors.New("the object has changed since quorate read it")

// ObjectChangedError reports a failed resourceVersion or UID precondition. The caller must read the object again and reconsider the write.
type ObjectChangedError struct {
	Cluster string
	Object  regions.ObjectRef
	Err     error
}

func (e *ObjectChangedError) Error() string {
	return fmt.Sprintf("cluster %s: %s: %v: %s", e.Cluster, e.Object, ErrObjectChanged, texts.SafeLine(fmt.Sprint(e.Err)))
}

func (e *ObjectChangedError) Unwrap() error { return e.Err }

// Is makes errors.Is(err, ErrObjectChanged) true.
func (e *ObjectChangedError) Is(target error) bool { return target == ErrObjectChanged }

// LeaseHeldError reports that another holder has the Lease.
type LeaseHeldError struct {
	Cluster string
	Lease   string // namespace/name
	Holder  string
	Info    string // the holder's host, command and start time, for display
	// Expires is when the Lease expires by the local clock, unless it is renewed.
	Expires time.Time
}

// HeldBy returns the holder, for callers that match this error through an interface.
func (e *LeaseHeldError) HeldBy() string { return e.Holder }

func (e *LeaseHeldError) Error() string {
	info := ""
	if e.Info != "" {
		info = " (" + texts.SafeValue(e.Info) + ")"
	}
	return fmt.Sprintf("cluster %s: Lease %s is held by %s%s; it expires at %s unless renewed", e.Cluster, e.Lease,
		texts.SafeValue(e.Holder), info, e.Expires.UTC().Format(time.RFC3339))
}

// LeaseLost is the error for a Lease that another run has taken, or that was released or deleted.
type LeaseLost struct {
	Cluster string
	Lease   string
	Holder  string // the current holder, if any
}

func (e *LeaseLost) Error() string {
	if e.Holder == "" {
		return fmt.Sprintf("cluster %s: lost Lease %s (the deployment lock): it was released or deleted", e.Cluster, e.Lease)
	}
	return fmt.Sprintf("cluster %s: lost Lease %s (the deployment lock): it is now held by %s", e.Cluster, e.Lease,
		texts.SafeValue(e.Holder))
}

// ProtectedKindError reports that Delete refused an object because deleting its kind can destroy data.
type ProtectedKindError struct {
	Cluster string
	Object  regions.ObjectRef
}

func (e *ProtectedKindError) Error() string {
	return fmt.Sprintf("cluster %s: %s was not deleted, because deleting objects of this kind can destroy data. If the object is not "+
		"needed, delete it manually", e.Cluster, e.Object)
}

// NotManagedError reports that an object was not deleted because ManagerQuorate no longer manages any of its fields.
type NotManagedError struct {
	Cluster  string
	Object   regions.ObjectRef
	Managers []string // the current field managers, sorted
}

func (e *NotManagedError) Error() string {
	return fmt.Sprintf("cluster %s: %s was not deleted, because %s no longer manages it. Its field managers are now: %s. If the object "+
		"is not needed, delete it manually and re-run the command", e.Cluster, e.Object, ManagerQuorate,
		cmp.Or(texts.SafeLine(strings.Join(e.Managers, ", ")), "none"))
}
