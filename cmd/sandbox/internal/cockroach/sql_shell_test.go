package cockroach

import (
	"strings"
	"testing"
)

func TestSQLShellInteractiveAndPipedInput(t *testing.T) {
	execute := func(statement string) CommandResult {
		if strings.Contains(statement, "drop") {
			return CommandResult{Stderr: "ERROR: no\nFailed running \"sql\"\n", ExitCode: 1}
		}
		return CommandResult{Stdout: "<" + statement + ">\n"}
	}
	for name, c := range map[string]struct {
		input, prompt, want string
		code                int
	}{
		"a file":             {"select 1;\nselect\n2;\nselect 3", "", "<select 1;>\n<select 2;>\n<select 3>\n", 0},
		"an error in a file": {"drop it;\nselect 1;\n", "", "", 1},
		"somebody": {
			"selecx\x7ft 1;\rdrop it;\r\\q\r", "sql> ",
			"sql> selecx\b \bt 1;\r\n<select 1;>\r\nsql> drop it;\r\nERROR: no\r\nsql> \\q\r\n", 0,
		},
		"the user disconnects": {"select\r\x03\x04", "sql> ", "sql> select\r\n  -> ^C\r\n  -> \r\n<select>\r\n", 0},
	} {
		var out strings.Builder
		result, err := SQLShell{In: strings.NewReader(c.input), Out: &out, Prompt: c.prompt, Execute: execute}.Run()
		got := strings.TrimPrefix(out.String(), strings.ReplaceAll(welcomeBanner, "\n", "\r\n"))
		if err != nil || result.ExitCode != c.code || got != c.want {
			t.Errorf("%s: exit %d, %v, %q, want %q", name, result.ExitCode, err, got, c.want)
		}
	}
}
