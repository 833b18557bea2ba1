package profiletest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Keys of profile.yaml that need special handling.
const (
	keyInit        = "hooks.init"
	keyCaughtUp    = "members.caughtUp"
	keyLeaderQuery = "hooks.leadershipTransfer.query"
	keyPrint       = "certificates.print"
	keyReload      = "certificates.reload"
)

// slowFactor multiplies the grace period for conditions that depend on a database's own timers.
const slowFactor = 3

// profileCommands returns all commands of a profile.
func profileCommands(p profiles.Profile) []profiles.NamedCommand {
	certificates := []profiles.NamedCommand{{Path: keyPrint, Argv: p.Certificates.Print}, {Path: keyReload, Argv: p.Certificates.Reload}}
	return lists.Filter(append(profiles.Commands(p), certificates...), func(c profiles.NamedCommand) bool { return len(c.Argv) > 0 })
}

// commandMonitor sees every command that runs in a scratch replica. It holds back commands that may change the database until the members
// are verified, and aborts a run that would retry a wrong command until its timeout.
type commandMonitor struct {
	commands []commandPattern
	// readOnly are the keys of the commands that may run before the members are verified.
	readOnly []string
	// verifyOwnership fails unless the database consists of scratch replicas only.
	verifyOwnership func(context.Context) error
	isRetryable     func(output string) bool
	grace           time.Duration
	now             func() time.Time

	mu           sync.Mutex
	exercised    map[string]bool
	succeeded    map[string]bool
	failingSince map[string]time.Time
	failing      []*Execution // the current run's commands whose latest execution failed, oldest first
	abort        context.CancelCauseFunc
	started      bool // all replicas have been ready, so a failure is no longer explained by the installation
}

// commandPattern recognises a command after its placeholders were replaced.
type commandPattern struct {
	key string
	// exact matches the command itself, and extended also matches it with more arguments.
	exact, extended *regexp.Regexp
}

func compileCommands(commands []profiles.NamedCommand) []commandPattern {
	placeholder := regexp.MustCompile(`\\\{[A-Za-z]+(:hex)?\\\}`)
	return lists.Map(commands, func(c profiles.NamedCommand) commandPattern {
		pattern := "(?s)^" + placeholder.ReplaceAllLiteralString(regexp.QuoteMeta(strings.Join(c.Argv, "\x00")), `[^\x00]*`)
		return commandPattern{c.Path, regexp.MustCompile(pattern + "$"), regexp.MustCompile(pattern + `(\x00|$)`)}
	})
}

// keysOf returns the keys that define a command. Several keys may have the same command. exact is false if it has more arguments.
func (m *commandMonitor) keysOf(argv []string) (keys []string, exact bool) {
	text, longest := strings.Join(argv, "\x00"), 0
	var extended []string
	for _, c := range m.commands {
		if c.exact.MatchString(text) {
			keys = append(keys, c.key)
		} else if n := len(c.extended.FindString(text)); n > longest {
			extended, longest = []string{c.key}, n
		}
	}
	if len(keys) > 0 {
		return keys, true
	}
	return extended, false
}

// mayChangeDatabase is also true for an unknown command. hooks.init is exempt, because members can only be listed after it.
func (m *commandMonitor) mayChangeDatabase(keys []string, exact bool) bool {
	return !slices.ContainsFunc(keys, func(key string) bool {
		return key == keyInit || key == keyPrint || exact && slices.Contains(m.readOnly, key)
	})
}

// run runs a command, unless it may change a database whose members are not verified.
func (m *commandMonitor) run(ctx context.Context, argv []string, exec func() (dboutput.Output, error)) (dboutput.Output, error) {
	keys, exact := m.keysOf(argv)
	if m.mayChangeDatabase(keys, exact) {
		if err := m.verifyOwnership(ctx); err != nil {
			m.abortRun(err)
			return dboutput.Output{Failure: "not run: " + err.Error()}, err
		}
	}
	out, err := exec()
	if err != nil {
		out.Failure = err.Error()
	}
	m.markExercised(keys...)
	return out, err
}

// intercept is the session.ExecInterceptor for the planner and the engine.
func (m *commandMonitor) intercept(
	ctx context.Context, id regions.ReplicaID, argv []string, exec func() (rollout.ExecResult, error),
) (result rollout.ExecResult, err error) {
	out, err := m.run(ctx, argv, func() (dboutput.Output, error) {
		result, err = exec()
		return result.Output(), err
	})
	if !errors.Is(ctx.Err(), context.Canceled) {
		keys, _ := m.keysOf(argv)
		m.abortRun(m.record(newExecution(strings.Join(keys, ", "), id, argv, out)))
	}
	return result, err
}

// record returns an error if the command cannot be expected to succeed later.
func (m *commandMonitor) record(e *Execution) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failing = slices.DeleteFunc(m.failing, func(earlier *Execution) bool { return earlier.Key == e.Key })
	if !e.failed() {
		m.succeeded[e.Key] = true
		return nil
	}
	m.failing = append(m.failing, e)
	if isMissingProgram(e) {
		return commandError{errMissingProgram, e}
	}
	if !m.started || m.succeeded[e.Key] || e.Error != "" || m.isRetryable(e.Stdout+"\n"+e.Stderr) {
		delete(m.failingSince, e.Key)
		return nil
	}
	m.failingSince[e.Key] = cmp.Or(m.failingSince[e.Key], m.now())
	limit := m.grace
	if strings.Contains(e.Key, keyCaughtUp) {
		limit *= slowFactor
	}
	if m.now().Sub(m.failingSince[e.Key]) < limit {
		return nil
	}
	return commandError{fmt.Errorf("the command has failed for %s, and has never succeeded", limit), e}
}

var errMissingProgram = errors.New("the program or its container does not exist in the pod")

// missingProgramPattern matches the errors of container runtimes and of the API server.
var missingProgramPattern = regexp.MustCompile(`executable file .*not found|exec: ".*": (stat |permission denied)|is not valid for pod`)

func isMissingProgram(e *Execution) bool {
	const commandNotFound = 127
	return e != nil && e.failed() && (e.ExitCode == commandNotFound || missingProgramPattern.MatchString(e.Error+e.Stderr+e.Stdout))
}

// watchRun calls an operation of the engine. If it fails, the error has the command that failed last.
func (m *commandMonitor) watchRun(ctx context.Context, operation func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	m.mu.Lock()
	m.abort, m.failing, m.failingSince = cancel, nil, map[string]time.Time{}
	m.mu.Unlock()

	err := operation(ctx)

	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil && len(m.failing) > 0:
		return commandError{err, m.failing[len(m.failing)-1]}
	}
	return err
}

// abortRun does nothing if err is nil or no run is active.
func (m *commandMonitor) abortRun(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil && m.abort != nil {
		m.abort(err)
	}
}

func (m *commandMonitor) markStarted() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.started = true
}

func (m *commandMonitor) markExercised(keys ...string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, key := range keys {
		m.exercised[key] = true
	}
}

func (m *commandMonitor) wasExercised(key string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.exercised[key]
}

// keysWithPrefix returns the keys of the profile's commands that start with prefix.
func (m *commandMonitor) keysWithPrefix(prefix string) []string {
	keys := lists.Map(m.commands, func(c commandPattern) string { return c.key })
	return lists.Filter(keys, func(key string) bool { return strings.HasPrefix(key, prefix) })
}
