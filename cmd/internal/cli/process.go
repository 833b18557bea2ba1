// Package cli implements quorate's commands: their flags, help, prompts, error messages and exit codes. Each command parses its
// arguments, calls package session or the planner, and passes the result to package view. Data goes to standard output, and progress
// messages to standard error.
//
// Start with Main, the command tree in root.go, and planAndRun in change.go, which every command that changes clusters uses. A command's
// files start with its name. Only the wire_*.go files construct adapters.
package cli

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"regexp"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/hashicorp/go-multierror"
	"golang.org/x/term"
	"k8s.io/klog/v2"

	"quorate.dev/quorate/cmd/internal/podtools"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/suggest"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/redact"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Version is set at link time, or else by Main from the build information.
var Version = unknownVersion //nolint:gochecknoglobals // the linker writes it (-X)

// process holds a command's standard streams, environment, signals, clock and source of randomness.
type process struct {
	in       io.Reader
	out, err io.Writer
	// dataOut is standard output for content that may be redirected to a file. Unlike out, it is sanitised only on a terminal.
	dataOut io.Writer
	// rawOut is standard output without sanitising, for a program that controls the terminal.
	rawOut io.Writer
	// strictOut is like rawOut, but a closed pipe is an error. It is for output that is useless if incomplete.
	strictOut io.Writer
	// inTerminal and outTerminal report whether standard input and standard output are terminals.
	inTerminal, outTerminal bool
	// errScreen and outScreen write to standard error and standard output, and are nil if that stream is not a terminal. termWidth
	// returns 0 if the width is unknown.
	errScreen, outScreen *view.Screen
	termWidth            func() int
	env                  func(string) string
	interrupts           *session.InterruptDispatcher
	reports              reportFiles
	now                  func() time.Time
	random               io.Reader
	// suggestions completes the commands on standard error, and also on standard output if completesOutput is set.
	suggestions     *suggest.Completer
	completesOutput bool
	// hidden are the arguments and settings that errors must not quote.
	hidden []string
}

// Main runs the command line of this process and returns its exit code.
func Main() int {
	if len(os.Args) > 1 && os.Args[1] == podtools.Name { // its streams are binary, and it reads no settings
		return podtools.Main(os.Args[2:], os.Stdin, os.Stdout, os.Stderr)
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		Version = resolveVersion(Version, info)
	}
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(signals)
	// A closed pipe must not kill a run partway. With SIGPIPE ignored, writes fail with EPIPE instead, and the run continues.
	signal.Ignore(syscall.SIGPIPE)
	p := &process{
		in: os.Stdin, out: os.Stdout, err: os.Stderr,
		inTerminal: term.IsTerminal(int(os.Stdin.Fd())), outTerminal: term.IsTerminal(int(os.Stdout.Fd())),
		env: os.Getenv, interrupts: &session.InterruptDispatcher{Signals: signals}, now: time.Now, random: rand.Reader,
		termWidth: terminalWidth,
	}
	if p.outTerminal {
		p.outScreen = view.NewScreen(os.Stdout)
	}
	if term.IsTerminal(int(os.Stderr.Fd())) {
		p.errScreen = view.NewScreen(os.Stderr)
		p.err = p.errScreen
	}
	redirectLibraryLogs(view.NewSanitizingWriter(p.err))
	return p.runCommandLine(context.Background(), os.Args[1:])
}

// redirectLibraryLogs sends the global logs of libraries through the sanitising writer, because they may contain server responses.
func redirectLibraryLogs(to io.Writer) {
	log.SetOutput(to)
	klog.SetSlogLogger(slog.New(slog.NewTextHandler(to, &slog.HandlerOptions{Level: slog.LevelWarn})))
}

// terminalWidth returns the width of the terminal on standard output or standard error, or 0 if there is none.
func terminalWidth() int {
	for _, file := range []*os.File{os.Stdout, os.Stderr} {
		if width, _, err := term.GetSize(int(file.Fd())); err == nil {
			return width
		}
	}
	return 0
}

// runCommandLine executes one command line and returns its exit code.
func (p *process) runCommandLine(ctx context.Context, args []string) int {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer p.interrupts.Listen(func() { cancel(session.ErrInterrupted) })()
	out := &stdoutWriter{to: p.out}
	p.strictOut = p.out
	p.out, p.err, p.rawOut = view.NewSanitizingWriter(out), view.NewSanitizingWriter(p.err), out
	if p.dataOut = out; p.outTerminal {
		p.dataOut = p.out
	}
	p.out, p.err = suggestingWriter{p.out, p.outputSuggestions}, suggestingWriter{p.err, func() *suggest.Completer { return p.suggestions }}
	root := newRootCommand(p) //nolint:contextcheck // commands get ctx from ExecuteContext, when they run
	root.SetArgs(args)
	err := p.checkArguments(root, args)
	if err == nil {
		err = root.ExecuteContext(ctx)
	}
	if err != nil && errors.Is(context.Cause(ctx), session.ErrInterrupted) && !errors.Is(err, rollout.ErrStopped) &&
		!errors.Is(err, session.ErrInterrupted) {
		err = errors.Join(session.ErrInterrupted, err)
	}
	var pending changesPendingError
	var printed alreadyPrintedError
	if err != nil && !errors.As(err, &pending) && !errors.As(err, &printed) && !hasErrorType[jobFailedError](err) {
		p.printError(err)
	}
	if reportErr := p.saveFinalReport(err); reportErr != nil {
		return p.handleOutputError(reportErr, err)
	}
	if failed, ok := errors.AsType[jobFailedError](err); ok {
		return failed.code
	}
	if writeErr := out.writeError(); writeErr != nil {
		return p.handleOutputError(writeErr, err)
	}
	return exitCode(err)
}

// handleOutputError prints an error in writing the output or the report, unless the command's own error includes it. It returns the exit
// code, which is never success.
func (p *process) handleOutputError(writeErr, err error) int {
	var pending changesPendingError
	reported := errors.Is(err, errors.Unwrap(writeErr))
	if !reported {
		p.printError(writeErr)
	}
	if err == nil || errors.As(err, &pending) {
		return ExitError
	}
	return exitCode(err)
}

// reformatMultierrorText converts text from multierror.ListFormatFunc to the format of regions.FormatErrors.
func reformatMultierrorText(text string) string {
	text = strings.ReplaceAll(text, "1 error occurred:\n\t* ", "")
	text = regexp.MustCompile(`(\d+) errors occurred:`).ReplaceAllString(text, "$1 problems:")
	text = strings.ReplaceAll(text, "\n\t* ", "\n  ")
	return strings.TrimSpace(regexp.MustCompile(`\n\s*\n`).ReplaceAllString(text, "\n"))
}

func formatError(err error) string {
	var detailed interface{ Report() string }
	var multi *multierror.Error
	if errors.As(err, &multi) && multi.ErrorFormat == nil {
		multi.ErrorFormat = regions.FormatErrors
	}
	text := err.Error()
	if errors.As(err, &detailed) {
		text = detailed.Report()
	}
	return redact.URLPasswords(reformatMultierrorText(text))
}

// printError prints err and the suggested next step to standard error.
func (p *process) printError(err error) {
	text := p.withoutHiddenValues(formatError(err) + "\nNext: " + nextStepHint(err))
	style := view.Style{Suggestions: p.suggestions}
	if p.errScreen != nil && p.termWidth != nil {
		style.Width = p.termWidth()
	}
	view.WriteWrappedLines(p.err, style, "quorate: "+text)
}
