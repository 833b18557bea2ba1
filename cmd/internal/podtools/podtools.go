// Package podtools implements `quorate helper`, the commands that replace a shell in a helper pod, whose database image has none. They
// know no database. Package helperpod runs them. Start with [Main].
package podtools

import (
	"errors"
	"fmt"
	"io"
)

// Name is the first argument of quorate that selects these commands.
const Name = "helper"

// Protocol is the argument of install that identifies the commands and their output. Increase it with every incompatible change.
const Protocol = "1"

// UnknownCommand starts the error for a command that was added in a later release.
const UnknownCommand = "unknown helper command"

// ExitMarker starts the last line of standard output, and is followed by the exit code. An exec stream can end early without an error,
// so a command has only finished if this line arrives. Only send omits it.
const ExitMarker = "\nquorate-helper-exit="

// Exit codes, besides 0 and 1. run returns the exit code of its child instead, or ExitSignalled plus the number of a fatal signal.
const (
	ExitUnreadable = 3 // the source data is missing or cannot be read
	ExitNotEmpty   = 4
	ExitNotStarted = 127 // the program does not exist or is not executable
	ExitSignalled  = 128
)

// streams are the standard streams of a command.
type streams struct {
	in       io.Reader
	out, err io.Writer
}

// exitError is an error with a specific exit code.
type exitError struct {
	error
	code int
}

type command struct {
	usage   string
	minArgs int
	run     func(s streams, args []string) error
}

func commands() map[string]command {
	return map[string]command{
		"install":         {"DIRECTORY PROTOCOL", 2, install},
		"wait":            {"IDLE-TIMEOUT", 1, waitUntilIdle},
		"sleep":           {"DURATION", 1, sleep},
		"run":             {"TIMEOUT [NAME=VALUE...] -- COMMAND...", 3, runChild},
		"serve":           {"[NAME=VALUE...] -- COMMAND...", 2, serveChild},
		"upload":          {"DIRECTORY RESULT-FILE -- COMMAND...", 4, upload},
		"certificate":     {"DIRECTORY USER", 2, writeCertificate},
		"digest":          {"FILE", 1, printDigest},
		"send":            {"FILE OFFSET", 2, send},
		"size":            {"FILE", 1, printSize},
		"receive-at":      {"FILE OFFSET LENGTH", 3, receiveAt},
		"copy":            {"FROM TO [REQUIRED-PATTERN...]", 2, copyDirectory},
		"move":            {"FROM TO KEEP", 3, moveDirectory},
		"empty":           {"DIRECTORY...", 1, emptyDirectories},
		"check-empty":     {"DIRECTORY", 1, checkEmpty},
		"remove":          {"PATH...", 1, remove},
		"sync":            {"DIRECTORY", 1, syncTree},
		"bolt-clear":      {"FILE BUCKET", 2, boltClear},
		"bolt-has-empty":  {"FILE BUCKET", 2, boltHasEmpty},
		"bolt-number":     {"FILE BUCKET KEY", 3, boltNumber},
		"bolt-text":       {"FILE BUCKET KEY", 3, boltText},
		"bolt-count-live": {"FILE BUCKET TOMBSTONE-KEY-LENGTH", 3, boltCountLive},
	}
}

// Main runs the command in args, which follow Name, and returns its exit code.
func Main(args []string, in io.Reader, out, errOut io.Writer) int {
	code := 0
	if err := dispatch(streams{in, out, errOut}, args); err != nil {
		code = 1
		if exit, ok := errors.AsType[exitError](err); ok {
			code = exit.code
		}
		fmt.Fprintln(errOut, err)
	}
	if len(args) > 0 && args[0] != "send" {
		fmt.Fprintf(out, "%s%d\n", ExitMarker, code)
	}
	return code
}

func dispatch(s streams, args []string) error {
	if len(args) == 0 {
		return errors.New("`quorate helper` only runs inside the pods of `quorate backup` and `quorate recover`")
	}
	c, known := commands()[args[0]]
	switch {
	case !known:
		return fmt.Errorf("%s %q: set spec.helperImage to an image of the quorate version that you run", UnknownCommand, args[0])
	case len(args)-1 < c.minArgs:
		return fmt.Errorf("usage: quorate helper %s %s", args[0], c.usage)
	}
	return c.run(s, args[1:])
}
