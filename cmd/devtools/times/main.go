// Command times measures the cost of each test and the compile time of each CI stage. Start with main.go; `make test-times` uses all modes:
//
//	times watch FILE    samples the machine's CPU time ten times per second, until it is killed
//	times /…/compile …  runs a Go tool for `go build -toolexec` and logs its CPU time to $QUORATE_COMPILED
//	times list DIR      prints the costs from those logs and the output of .ci/stages and gotestsum; COSTS=FILE also saves them
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

func main() {
	err := run(os.Args[1:])
	if exit, failed := errors.AsType[*exec.ExitError](err); failed {
		os.Exit(exit.ExitCode()) // the tool has printed its error
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "times:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	switch {
	case len(args) == 2 && args[0] == "watch":
		return recordCPUSamples(args[1])
	case len(args) == 2 && args[0] == "list":
		return printCostReport(args[1], os.Getenv("COSTS"), os.Stdout)
	case len(args) > 0 && filepath.IsAbs(args[0]):
		return runToolAndLogCPU(args, os.Getenv("QUORATE_COMPILED"))
	}
	return errors.New("usage: times watch FILE | times list DIR")
}
