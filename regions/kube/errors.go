package kube

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/regions"
)

// Unreachable says that a cluster's API server gave no usable answer: refused
// or lost connections, our own request timeout, DNS, TLS, 429, 502, 503 or 504, and for a read 500 too.
type Unreachable struct {
	Cluster string
	Attempt string // what was attempted, such as "list pods"
	Err     error
}

func (e *Unreachable) Error() string {
	if statusCode(e.Err) != 0 {
		return "cluster " + e.Cluster + " is unavailable: " + regions.OneLine(e.Reason())
	}
	return "cluster " + e.Cluster + " is unreachable: " + regions.OneLine(e.Reason())
}

// Reason is the error without the cluster's name. Whatever the server, a webhook or a credential helper said is in it unchanged.
func (e *Unreachable) Reason() string { return fmt.Sprintf("%s: %v", e.Attempt, e.Err) }

func (e *Unreachable) Unwrap() error { return e.Err }

// UnreachableCluster names the cluster, for callers that know this error by its behaviour alone.
func (e *Unreachable) UnreachableCluster() string { return e.Cluster }

// Forbidden says that the cluster answered and refused these credentials (401, a
// permission missing, or a credential helper that failed).
type Forbidden struct {
	Cluster string
	Attempt string
	Err     error
}

func (e *Forbidden) Error() string { return "cluster " + e.Cluster + " " + regions.OneLine(e.Reason()) }

// Reason is the error without the cluster's name.
func (e *Forbidden) Reason() string {
	return fmt.Sprintf("refused to %s: %v (check the credentials and the RBAC rules of this kubeconfig context)", e.Attempt, e.Err)
}

func (e *Forbidden) Unwrap() error { return e.Err }

// Unnamed returns an error of a cluster for a sentence that has already named the cluster: it reads without the name, and wraps err.
func Unnamed(err error) error {
	if e, ok := errors.AsType[interface {
		error
		Reason() string
	}](err); ok {
		return unnamed{e.Reason(), err}
	}
	return err
}

// InSentence is Unnamed, as a part of a line for people.
func InSentence(err error) error { return unnamed{regions.OneLine(Unnamed(err).Error()), err} }

type unnamed struct {
	reason string
	err    error
}

func (e unnamed) Error() string { return e.reason }

func (e unnamed) Unwrap() error { return e.err }

// failed is any other failure of an attempt.
type failed struct {
	cluster string
	attempt string
	err     error
}

func (e failed) Error() string { return "cluster " + e.cluster + ": " + regions.OneLine(e.Reason()) }

// Reason is the error without the cluster's name.
func (e failed) Reason() string { return fmt.Sprintf("%s: %v", e.attempt, e.err) }

func (e failed) Unwrap() error { return e.err }

// Conflict says that other field managers own fields that were to be applied at another value, and that nothing was changed.
type Conflict struct {
	Cluster string
	Object  regions.ObjectRef
	Fields  []regions.FieldConflict // sorted by manager, then field
	Err     error
}

func (e *Conflict) Error() string {
	fields := make([]string, len(e.Fields))
	for i, f := range e.Fields {
		fields[i] = fmt.Sprintf("field manager %s owns %s", regions.InLine(f.Manager), regions.InLine(f.Field))
	}
	return fmt.Sprintf("cluster %s: cannot apply %s: %s", e.Cluster, e.Object, strings.Join(fields, ", "))
}

func (e *Conflict) Unwrap() error { return e.Err }

// ErrChanged is what errors.Is finds in a Changed.
var ErrChanged = errors.New("the object has changed since quorate read it")

// Changed says that a write was decided on a state that is no longer the
// latest one (a failed resourceVersion or UID precondition): observe again, then decide again.
type Changed struct {
	Cluster string
	Object  regions.ObjectRef
	Err     error
}

func (e *Changed) Error() string {
	return fmt.Sprintf("cluster %s: %s: %v: %s", e.Cluster, e.Object, ErrChanged, regions.OneLine(fmt.Sprint(e.Err)))
}

func (e *Changed) Unwrap() error { return e.Err }

// Is makes errors.Is(err, ErrChanged) true.
func (e *Changed) Is(target error) bool { return target == ErrChanged }

// Held says that somebody else has the Lease.
type Held struct {
	Cluster string
	Lease   string // namespace/name
	Holder  string
	Info    string // host, command and start of the holder, for people
	// Expires is when the Lease runs out by this process's clock, if the holder does not renew it.
	Expires time.Time
}

// HeldBy names the holder, for callers that know this error by its behaviour alone.
func (e *Held) HeldBy() string { return e.Holder }

func (e *Held) Error() string {
	info := ""
	if e.Info != "" {
		info = " (" + regions.InLine(e.Info) + ")"
	}
	return fmt.Sprintf("cluster %s: Lease %s is held by %s%s; it expires at %s unless renewed", e.Cluster, e.Lease,
		regions.InLine(e.Holder), info, e.Expires.UTC().Format(time.RFC3339))
}

// LeaseLost says that a Lease is not ours any more: another run took it, or somebody removed it.
type LeaseLost struct {
	Cluster string
	Lease   string
	Holder  string // who has it now; empty: nobody
}

func (e *LeaseLost) Error() string {
	if e.Holder == "" {
		return fmt.Sprintf("cluster %s: lost Lease %s (the deployment lock): it was released or deleted", e.Cluster, e.Lease)
	}
	return fmt.Sprintf("cluster %s: lost Lease %s (the deployment lock): it is now held by %s", e.Cluster, e.Lease,
		regions.InLine(e.Holder))
}

// Kept says that an object is of a kind that is never deleted this way, since data depends on it.
type Kept struct {
	Cluster string
	Object  regions.ObjectRef
}

func (e *Kept) Error() string {
	return fmt.Sprintf("cluster %s: %s was not deleted, because deleting objects of this kind can destroy data. If the object is not "+
		"needed, delete it manually", e.Cluster, e.Object)
}

// NotOurs says that an object is not deleted since ManagerQuorate no longer manages any field
// of it: others have taken it over.
type NotOurs struct {
	Cluster  string
	Object   regions.ObjectRef
	Managers []string // who manages it now, sorted; empty: nobody
}

func (e *NotOurs) Error() string {
	return fmt.Sprintf("cluster %s: %s was not deleted, because %s no longer manages it. Its field managers are now: %s. If the object "+
		"is not needed, delete it manually and re-run the command", e.Cluster, e.Object, ManagerQuorate,
		cmp.Or(regions.OneLine(strings.Join(e.Managers, ", ")), "none"))
}

// ManagedBy names the managers, for callers that know this error by its behaviour alone.
func (e *NotOurs) ManagedBy() []string { return e.Managers }
