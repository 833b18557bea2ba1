package dboutput

import "quorate.dev/quorate/internal/profiles"

// Output is the result of running a command.
type Output struct {
	Stdout, Stderr string
	ExitCode       int
	Failure        string // why the command could not run; empty if it ran
}

// Succeeded reports whether a hook succeeded or its work was already done.
func (o Output) Succeeded(hook profiles.Hook) bool {
	return o.Failure == "" && (o.ExitCode == 0 || hook.IsAlreadyDone(o.combinedOutput()))
}

func (o Output) combinedOutput() string { return o.Stdout + "\n" + o.Stderr }
