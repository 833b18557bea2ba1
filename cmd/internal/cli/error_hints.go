package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions/kube"
)

// withFallbackHint attaches a next step to err, unless it or its kind already has one.
func withFallbackHint(err error, next string) error {
	if err == nil || hasErrorType[failure.HintedError](err) || hintForErrorKind(err) != "" {
		return err
	}
	return failure.WithHint(err, next)
}

// nextStepHint returns the hint attached to err, or else the default for its kind.
func nextStepHint(err error) string {
	if advised, ok := errors.AsType[failure.HintedError](err); ok {
		return advised.Hint
	}
	stopped, isRunErr := errors.AsType[*rollout.StoppedError](err)
	if isRunErr && stopped.Next != "" {
		return stopped.Next
	}
	if next := hintForErrorKind(err); next != "" {
		return next
	}
	if failure.IsPermissionDenied(err) {
		return "obtain the missing permissions; `quorate rbac --help` lists the RBAC mode of each command"
	}
	if isRunErr {
		return "fix the cause shown above, then re-run the command. The new run skips the completed steps and continues from the " +
			"current state of the clusters"
	}
	return "re-run the command; add --log-level debug for more details"
}

// hintForErrorKind checks the more specific kinds first, because err may join several errors.
func hintForErrorKind(err error) string {
	switch {
	case errors.Is(err, errNotApproved):
		return "to proceed, re-run the command and confirm at the prompt, or pass --auto-approve"
	case hasErrorType[archive.GapError](err):
		return "if the loss of the later commits is acceptable, use the restored database. Otherwise, return the missing WAL to the " +
			"repository, uninstall the restored deployment with its data (see `quorate explain guides/uninstalling`), and restore again"
	case hasErrorType[*kube.LeaseHeldError](err):
		return "wait for the other run to finish, then re-run the command. `quorate status` shows who holds the lock. If the other run " +
			"is paused, or is waiting for a maintenance window or an approval, you can safely interrupt it"
	case hasErrorType[*kube.LeaseLost](err):
		return "another run now holds the lock (see `quorate status`). Wait for that run to finish, then re-run the command"
	case errors.Is(err, rollout.ErrStopped), errors.Is(err, session.ErrInterrupted), errors.Is(err, context.Canceled):
		return "re-run the command to resume"
	case hasErrorType[failure.UnsafePlanError](err):
		return "follow the advice under each refusal above, then re-run the command to create a new plan"
	case hasErrorType[failure.UnreachableClustersError](err), hasErrorType[*kube.Unreachable](err):
		return "check that each cluster listed above is reachable (`kubectl --context CONTEXT get --raw /readyz`) and that you have " +
			"read access. Then re-run the command"
	}
	return hintForInputError(err)
}

func hintForInputError(err error) string {
	var topology session.InvalidTopologyError
	var path *fs.PathError
	switch {
	case errors.As(err, &topology):
		invalid := topology.File
		if problems := topology.Problems.Errors(); len(problems) > 0 && problems[0].File != "" {
			invalid = problems[0].File // only the profile has errors, since those of the topology come first
		}
		return fmt.Sprintf("fix %s, then check it with `quorate validate -f %s`", invalid, topology.File)
	case hasErrorType[failure.InvalidInputError](err):
		return "fix the error above, then re-run the command"
	case errors.As(err, &path):
		return hintForPathError(path)
	}
	return ""
}

func hintForPathError(err *fs.PathError) string {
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

// hintForListenError returns the next step after a failure to listen on the address that flag sets.
func hintForListenError(err error, flag string) string {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return "stop the program that uses this address, or choose another address with " + flag
	case errors.Is(err, syscall.EACCES):
		return "choose port 1024 or higher with " + flag + ", or run as a user that may bind privileged ports"
	}
	return "set " + flag + " to a local address of this machine"
}

func hasErrorType[T error](err error) bool {
	_, found := errors.AsType[T](err)
	return found
}
