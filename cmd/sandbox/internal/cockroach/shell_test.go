package cockroach

import (
	"strings"
	"testing"
)

func TestShell(t *testing.T) {
	answer := func(statement string) Result {
		if strings.Contains(statement, "drop") {
			return Result{Stderr: "ERROR: no\nFailed running \"sql\"\n", Code: 1}
		}
		return Result{Stdout: "<" + statement + ">\n"}
	}
	for name, c := range map[string]struct {
		typed, prompt, says string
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
		result, err := Shell{In: strings.NewReader(c.typed), Out: &out, Prompt: c.prompt, Answer: answer}.Run()
		said := strings.TrimPrefix(out.String(), strings.ReplaceAll(welcome, "\n", "\r\n"))
		if err != nil || result.Code != c.code || said != c.says {
			t.Errorf("%s: exit %d, %v, %q, want %q", name, result.Code, err, said, c.says)
		}
	}
}
