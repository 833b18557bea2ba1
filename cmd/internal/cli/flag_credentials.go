package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/redact"
)

// A variable in a CI system often holds the content of a file instead of its path. What is recognisably a credential is refused before any
// message can quote it. What only may be one is hidden in errors. Package kube checks the kubeconfig, because not every command reads it.

// credentialError does not contain the value.
func credentialError(what string) error {
	err := fmt.Errorf("%s must be a path or a name, but appears to be a credential or the content of a file (not shown)", what)
	return failure.WithHint(failure.InvalidInput(err), "write the content to a file, and pass its path")
}

// refuseCredential accepts any file that exists.
func refuseCredential(what, value string) error {
	if redact.IsCredential(value) && !fileExists(value) {
		return credentialError(what)
	}
	return nil
}

func fileExists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// argument is a value on the command line. flag is the preceding flag, if any.
type argument struct{ flag, value string }

// splitArguments omits the statements and arguments for a database's client, which can contain anything.
func splitArguments(cmd *cobra.Command, args []string) (out []argument) {
	flag := ""
	for _, arg := range args {
		switch {
		case arg == "--" && cmd.Name() == "sql":
			return out
		case flag != "--execute" && flag != "-e" && isFlagName(strings.SplitN(arg, "=", 2)[0]):
			var hasValue bool
			if flag, arg, hasValue = strings.Cut(arg, "="); !hasValue {
				continue
			}
		case len(arg) > 2 && arg[0] == '-' && arg[1] != '-' && flag != "--execute" && flag != "-e": // -fVALUE
			flag, arg = arg[:2], arg[2:]
		}
		if flag != "--execute" && flag != "-e" {
			out = append(out, argument{flag, arg})
		}
		flag = ""
	}
	return out
}

func isFlagName(text string) bool {
	name, isLong := strings.CutPrefix(text, "--")
	if !isLong {
		return len(text) == 2 && text[0] == '-'
	}
	return name != "" && name[0] != '-' && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") == ""
}

// isFreeTextFlag reports whether a flag takes JSON or a command line, in which a word such as "token:" is valid.
func isFreeTextFlag(flag string) bool {
	return flag == "--clusters" || flag == "--probe" || flag == "--notify-command"
}

// checkArguments runs before the flags are parsed, because the parser's errors quote them.
func (p *process) checkArguments(root *cobra.Command, args []string) error {
	cmd, _, _ := root.Find(args) // an unknown command is reported later
	var words []string
	for _, arg := range splitArguments(cmd, args) {
		p.hideInErrors(arg)
		if arg.flag == "--kubeconfig" || isFreeTextFlag(arg.flag) {
			continue
		}
		what := "an argument"
		if arg.flag != "" {
			what = "the value after " + arg.flag
		}
		if err := refuseCredential(what, arg.value); err != nil {
			return err
		}
		words = append(words, arg.value)
	}
	if len(words) > 1 { // the shell splits an unquoted variable
		if err := refuseCredential("an argument", strings.Join(words, " ")); err != nil {
			return err
		}
	}
	if len(args) > 0 && strings.HasPrefix(args[0], cobra.ShellCompRequestCmd) {
		return nil
	}
	return refuseMissingFlagValue(cmd, args)
}

// checkSettings checks the values that can come from a variable or the settings file.
func (a *app) checkSettings() error {
	for _, name := range []string{"config", "file", "state-dir", "output", "log-level", "notify-command"} {
		value := a.settings.GetString(name)
		a.hideInErrors(argument{value: value})
		if isFreeTextFlag("--" + name) {
			continue
		}
		if err := refuseCredential("--"+name+" or QUORATE_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_")), value); err != nil {
			return err
		}
	}
	return nil
}

// hideInErrors exempts the identifiers that quorate itself prints, which look random.
func (p *process) hideInErrors(arg argument) {
	identifiers := []string{"--accept-database-id", "--expect-digest", "--generation", "--owner", "--require-owner", "--take-over-from"}
	if !slices.Contains(identifiers, arg.flag) && isDoubtfulValue(arg.value) {
		p.hidden = append(p.hidden, arg.value)
	}
}

// isDoubtfulValue reports whether a value may be or contain a credential, and is not a file.
func isDoubtfulValue(value string) bool {
	return (redact.MayBeCredential(value) || redact.PasswordIn(value) != "" || redact.TokenInURL(value) != "") && !fileExists(value)
}

func (p *process) withoutHiddenValues(text string) string {
	for _, value := range p.hidden {
		text = redact.Hide(text, value)
	}
	return text
}
