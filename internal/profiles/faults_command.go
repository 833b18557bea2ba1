package profiles

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/shellscript"
)

// The messages in this file quote no argument, because it may be a password.

const hintUseShell = `quorate starts no shell. Use [sh, -c, "COMMAND"], with the whole command as one element`

// CommandFaults returns the most serious mistake in an argument vector, if it has one.
func CommandFaults(key string, argv []string) []Fault {
	if len(argv) == 0 {
		return nil
	}
	faults := checkProgram(argv[0])
	direct := shellscript.WithoutWrappers(argv)
	_, hasScript := shellscript.Inline(argv)
	switch at := slices.IndexFunc(argv, shellscript.IsShell); {
	case len(direct) == 0, isProgram(direct[0], "su runuser ssh watch flock script"): // these start a shell themselves
	case hasScript || shellscript.IsShell(direct[0]):
		faults = slices.Concat(faults, checkArguments(argv[:at+1]), checkShellCall(shellscript.ParseCall(argv[at+1:])))
	case !isProgram(argv[0], "env") || !slices.Contains(argv, "-S"): // env -S splits and expands its argument
		faults = slices.Concat(faults, checkProgram(direct[0]), checkArguments(argv))
	}
	if len(faults) == 0 {
		return nil
	}
	f := faults[max(0, slices.IndexFunc(faults, func(f Fault) bool { return f.Certain }))]
	f.Code, f.Path, f.Inputs = CodeCommandFault, key, []string{key, "connections"}
	return []Fault{f}
}

func newFault(certain bool, hint, format string, args ...any) []Fault {
	return []Fault{{Message: fmt.Sprintf(format, args...), Hint: hint, Certain: certain}}
}

// isProgram reports whether a program has one of the names, which are separated by spaces.
func isProgram(program, names string) bool {
	return slices.Contains(strings.Fields(names), path.Base(program))
}

var (
	assignmentPattern = regexp.MustCompile(`^[A-Za-z_]\w*=`)
	// spacedPathPattern matches a path with spaces in a directory's name, such as "/opt/my db/bin/ctl".
	spacedPathPattern = regexp.MustCompile(`^(/[\w.-]+( \w[\w.-]*)*)+/[\w.-]+$`)
)

func isCommandLine(word string) bool {
	return strings.ContainsAny(word, " \t\n") && !spacedPathPattern.MatchString(word)
}

func checkProgram(program string) []Fault {
	switch {
	case program == "CMD-SHELL":
		return newFault(true, "replace it with the two elements sh and -c", "CMD-SHELL is Docker Compose syntax, not a program")
	case program == "CMD", program == "NONE":
		return newFault(true, "start the list with the program", "%s is Docker Compose syntax, not a program", program)
	case assignmentPattern.MatchString(program):
		return newFault(true, "start the list with env, or set the variable in the container", "a variable assignment is not a program")
	case isCommandLine(program):
		return newFault(true, `list each argument as its own element, or use [sh, -c, "COMMAND"]`,
			"the whole command line is one element, so it is taken as the name of a program")
	case strings.HasPrefix(program, "-"):
		return newFault(true, "start the list with the program; the image's entrypoint is not used", "the first element is a flag")
	case strings.HasPrefix(program, "~"), strings.Contains(program, "$"):
		return newFault(true, "write the program's full path", "~ and variables in the program's path are not expanded")
	case slices.Contains(strings.Fields("cd exec export source . set eval exit if for while until !"), program):
		return newFault(true, hintUseShell, "%s is shell syntax, not a program", program)
	}
	return nil
}

var (
	redirectionPattern   = regexp.MustCompile(`^(\d?>&\d|[\d&]?>>? ?/\S+|< ?/[\w./-]+|<<<)( |$)`)
	separatorFlagPattern = regexp.MustCompile(`^(-[A-Za-z]*[FR]|-[dst]|-.*(sep|separator|delim|delimiter))$`)
	programNamePattern   = regexp.MustCompile(`^[a-z/.\[]`)
	embeddedPipePattern  = regexp.MustCompile(`\| *(nc|ncat|netcat|socat|telnet|e?grep|jq|awk|sed|wc|head|tail)\s`)
	// variablePattern omits lower-case names without brackets, which query languages use. literalDollarPattern matches their other uses
	// of a dollar sign, and topic names such as $SYS/uptime.
	variablePattern = regexp.MustCompile(`\$(\([A-Za-z_][\w ./-]*\)|\{[A-Za-z_]\w*(:?-[^{}]*)?\}|[A-Z][A-Z0-9_]+\b)|` +
		`\x60hostname( -\w)?\x60`)
	literalDollarPattern = regexp.MustCompile(`\$[A-Z]{1,3}[./]|\$[A-Z]+\$( |$)|(^| )[A-Z]+\$|\x60.*\$\{.*\x60`)
	flagWithSpacePattern = regexp.MustCompile(`^(--?[A-Za-z][-\w]*) \S`)
	embeddedListPattern  = regexp.MustCompile(` (\|\||&&) (exit|echo) `)
)

// checkArguments finds shell syntax in a command that no shell interprets.
func checkArguments(argv []string) []Fault {
	var out []Fault
	for i := 1; i < len(argv); i++ {
		if operator := operatorAt(argv, i); operator != "" && !isProgram(argv[0], "expr find tr") {
			out = append(out, newFault(true, hintUseShell, "%s is passed to the program as a plain argument", operator)...)
		}
		if embeddedPipePattern.MatchString(argv[i]) || embeddedListPattern.MatchString(argv[i]) {
			out = append(out, newFault(false, hintUseShell, "an argument contains shell syntax, which is passed to the program as text")...)
		}
		if m := flagWithSpacePattern.FindStringSubmatch(argv[i]); m != nil {
			out = append(out, newFault(false, "list the value as its own element", "flag %.30s and its value are one argument", m[1])...)
		}
	}
	return append(out, checkVariables(argv)...)
}

func checkVariables(argv []string) []Fault {
	if slices.ContainsFunc(argv, func(word string) bool { return isProgram(word, "awk perl php jq sed grep envsubst") }) {
		return nil
	}
	var out []Fault
	for _, word := range argv {
		if found := variablePattern.FindString(literalDollarPattern.ReplaceAllString(word, "")); found != "" {
			isInStatement := strings.Contains(strings.Replace(word, found, "", 1), " ")
			out = append(out, newFault(len(found) > len("$SYS") && !isInStatement, `use [sh, -c, 'COMMAND "$VARIABLE"'], or a placeholder `+
				"such as {host}", "an argument refers to a variable or a command, but neither Kubernetes nor a shell expands it")...)
		}
	}
	return out
}

// operatorAt describes an argument that is meant as a pipe, a list operator or a redirection, or returns "".
func operatorAt(argv []string, i int) string {
	word, rest := argv[i], strings.Join(argv[i:], " ")
	first, after, _ := strings.Cut(rest, " ")
	isPipe := embeddedPipePattern.MatchString(rest + " ")
	switch {
	case redirectionPattern.MatchString(rest):
		return "a redirection"
	case isPipe && (strings.HasPrefix(word, "|") || isProgram(argv[0], "echo printf")):
		return `"|"`
	case len(word) == 1 && separatorFlagPattern.MatchString(argv[i-1]), isProgram(argv[0], "grep") && len(word) == 1:
		return ""
	case slices.Contains([]string{"|", "||", "&&", ";", "|&"}, first) && programNamePattern.MatchString(after):
		return strconv.Quote(first)
	}
	return ""
}

var variableNamePattern = regexp.MustCompile(`^[A-Z_][A-Z0-9_]+$`)

func checkShellCall(call shellscript.Call) []Fault {
	const hintOneScript = `use [sh, -c, "COMMAND"], with the whole command as one element`
	switch {
	case len(call.Operands) == 0:
		return newFault(true, hintOneScript, "the shell has no script to run")
	case !call.Inline && isCommandLine(call.Operands[0]):
		return newFault(true, hintOneScript, "without -c as its own element, the shell does not run the argument as a command")
	case !call.Inline:
		return checkArguments(call.Operands)
	case shellscript.HasStrayCarriageReturn(call.Operands[0]):
		return newFault(true, `remove every \r`, "the script has Windows line endings (CRLF)")
	}
	script, err := shellscript.Parse(call.Operands[0])
	switch at := slices.IndexFunc(script.Substitutions, variableNamePattern.MatchString); {
	case err != nil:
		return newFault(shellscript.IsUnterminated(err), "correct the script; `sh -n` checks its syntax",
			"the script does not parse: %v", err)
	case strings.TrimSpace(call.Operands[0]) == "":
		return newFault(true, hintOneScript, "the script is empty, so it always succeeds")
	case len(script.Commands) == 1 && len(script.Commands[0]) == 1 && isCommandLine(script.Commands[0][0]):
		return newFault(true, "remove the inner quotes", "the script is quoted twice, so it is taken as the name of a program")
	case at >= 0:
		return newFault(true, "write ${"+script.Substitutions[at]+"}", "Kubernetes does not expand $(%s) in an exec, and the shell "+
			"runs it as a command", script.Substitutions[at])
	}
	return checkScriptArguments(script, call.Operands[1:])
}

var scriptNamePattern = regexp.MustCompile(`^[A-Za-z][\w.-]*$`)

// checkScriptArguments checks NAME and ARGS in `sh -c SCRIPT NAME ARGS`. NAME becomes $0.
func checkScriptArguments(script shellscript.Script, args []string) []Fault {
	if len(args) == 0 || slices.Contains(script.Parameters, "0") {
		return nil
	}
	usesArguments := slices.ContainsFunc(script.Parameters, func(name string) bool { return strings.Trim(name, "0123456789@*#") == "" }) ||
		slices.ContainsFunc(script.Commands, func(c []string) bool { return isProgram(c[0], "getopts eval source .") })
	isUsualName := shellscript.IsShell(args[0]) || strings.Trim(args[0], "-_") == ""
	switch {
	case usesArguments && strings.Contains(args[0], "{"):
		return newFault(true, "insert the element sh after the script", "the first element after the script becomes $0, not $1")
	case usesArguments, len(args) == 1 && isUsualName:
		return lists.Map(checkVariables(args), func(f Fault) Fault { f.Certain = false; return f }) // the script may evaluate them
	}
	return newFault(!isUsualName && !mayBeName(script, args), `put the whole command into the element after -c, or use "$@" in the script`,
		"the shell runs only the element after -c, and ignores the elements that follow")
}

// mayBeName reports whether the elements after a script could be just its NAME.
func mayBeName(script shellscript.Script, args []string) bool {
	isOneWord := len(script.Commands) == 1 && len(script.Commands[0]) == 1
	return len(args) == 1 && !isOneWord && scriptNamePattern.MatchString(args[0])
}
