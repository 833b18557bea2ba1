package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions/kube"
)

// advise attaches a next step to err, unless its kind already has one.
func advise(err error, next string) error {
	if err == nil || nextByKind(err) != "" {
		return err
	}
	return failure.Advise(err, next)
}

// withNextStep appends the "Next:" line to an error message.
func withNextStep(text string, err error) string {
	return text + "\nNext: " + nextStep(err)
}

// nextStep returns the hint attached to err, or else the default for its kind.
func nextStep(err error) string {
	if own, ok := errors.AsType[failure.Advised](err); ok {
		return own.Next
	}
	stopped, run := errors.AsType[*rollout.Stopped](err)
	if run && stopped.Next != "" {
		return stopped.Next
	}
	if next := nextByKind(err); next != "" {
		return next
	}
	if run {
		return "fix the cause shown above, then re-run the command. The new run skips the completed steps and continues from the " +
			"current state of the clusters"
	}
	return "re-run the command; add --log-level debug for more details"
}

// nextByKind checks the more specific kinds first, because err may join several errors.
func nextByKind(err error) string {
	switch {
	case errors.Is(err, errNotApproved):
		return "to proceed, re-run the command and confirm at the prompt, or pass --auto-approve"
	case is[*kube.Held](err):
		return "wait for the other run to finish, then re-run the command. `quorate status` shows who holds the lock. If the other run " +
			"is paused, or is waiting for a maintenance window or an approval, you can safely interrupt it"
	case is[*kube.LeaseLost](err):
		return "another run now holds the lock (see `quorate status`). Wait for that run to finish, then re-run the command"
	case errors.Is(err, rollout.ErrStopped), errors.Is(err, session.ErrInterrupted), errors.Is(err, context.Canceled):
		return "re-run the command to resume"
	case is[failure.UnsafePlan](err):
		return "follow the advice under each refusal above, then re-run the command to create a new plan"
	case is[failure.UnreachableClusters](err), is[*kube.Unreachable](err):
		return "check that each cluster listed above is reachable (`kubectl --context CONTEXT get --raw /readyz`) and that you have " +
			"read access. Then re-run the command"
	}
	return nextForInput(err)
}

func nextForInput(err error) string {
	var topology session.InvalidTopology
	var path *fs.PathError
	switch {
	case errors.As(err, &topology):
		return fmt.Sprintf("fix %s, then check it with `quorate validate -f %s`", topology.File, topology.File)
	case is[failure.InvalidInput](err):
		return "fix the error above, then re-run the command"
	case errors.As(err, &path):
		return nextForPath(path)
	}
	return ""
}

func nextForPath(err *fs.PathError) string {
	check := "that %q is accessible and its disk has free space"
	switch {
	case errors.Is(err, fs.ErrNotExist):
		check = "the path %q"
	case errors.Is(err, syscall.ENOTDIR):
		check = "the path %q for a file where a directory is expected"
	case errors.Is(err, fs.ErrPermission):
		check = "that you have permission to access %q"
	}
	return fmt.Sprintf("check "+check+", then re-run the command", err.Path)
}

// nextForAddress returns the next step after a failure to listen on the address that flag sets.
func nextForAddress(err error, flag string) string {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return "stop the program that uses this address, or choose another address with " + flag
	case errors.Is(err, syscall.EACCES):
		return "choose port 1024 or higher with " + flag + ", or run as a user that may bind privileged ports"
	}
	return "set " + flag + " to a local address of this machine"
}

func is[T error](err error) bool {
	_, found := errors.AsType[T](err)
	return found
}
