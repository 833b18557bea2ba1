package profiles

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/shellscript"
)

// The problem codes of a Fault.
const (
	CodeCommandFault = "profile-command"
	CodeColumnFault  = "profile-column"
)

// Fault is a command or column of a valid profile that cannot do what it appears to. It is not a validation error, because a deployment
// may already run with it.
type Fault struct {
	Code string
	// Path is the key at fault. Inputs are the keys whose values cause it.
	Path          string
	Inputs        []string
	Message, Hint string
	// Certain is false if the value may be intended.
	Certain bool
}

// Faults returns the faults of a definition that Validate accepts, in the order of its fields.
func Faults(definition Profile) []Fault {
	var out []Fault
	for _, c := range Commands(definition) {
		invocation, _ := ParseCommand(c.Argv)
		if c.Path != "client" || len(invocation.Argv) > 2 || !shellscript.IsShell(invocation.Argv[0]) { // a user supplies the rest
			out = append(out, CommandFaults(c.Path+".argv", invocation.Argv)...)
		}
	}
	visitStructs(reflect.ValueOf(&definition), "", func(path string, pointer any) {
		isReported := func(f Fault) bool { return strings.HasPrefix(f.Path, path+".") }
		if t, ok := pointer.(*HealthTable); ok && t.Format == "" && alwaysSucceeds(t.Argv) && !slices.ContainsFunc(out, isReported) {
			out = append(out, Fault{
				Code: CodeCommandFault, Path: path + ".argv",
				Message: "the command always exits with 0 and its output is ignored, so this health check cannot fail",
				Hint:    "use a command that fails if the replica is unhealthy, or add \"format\" and a rule for its output",
			})
		}
		out = append(out, columnFaults(path, pointer)...)
	})
	return out
}

// ignoredFailurePattern matches a one-line script that ends with a command that always succeeds.
var ignoredFailurePattern = regexp.MustCompile(`^([^;\n]*(\|\||;))?\s*(true|:|exit 0|echo [\w "']*)[\s;]*$`)

func alwaysSucceeds(command []string) bool {
	invocation, _ := ParseCommand(command)
	if script, found := shellscript.Inline(invocation.Argv); found {
		m := ignoredFailurePattern.FindStringSubmatch(script)
		return m != nil && !strings.Contains(m[1], "exit") && !strings.Contains(m[1], "exec ") &&
			(m[2] != ";" || slices.Equal(invocation.Argv[1:], []string{"-c", script})) // not with -e
	}
	return len(invocation.Argv) > 0 && isProgram(invocation.Argv[0], "true echo printf sleep")
}
