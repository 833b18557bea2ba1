package yamlnode

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func repeatedString(times int) string {
	return "a: &a " + strings.Repeat("x", 100_000) + "\nb: [" + strings.Repeat("*a,", times) + "]\n"
}

func TestCheck(t *testing.T) {
	t.Parallel()
	var nested strings.Builder
	nested.WriteString("- &l0 x\n")
	for i := range 100 {
		fmt.Fprintf(&nested, "- &l%d [*l%d, *l%[2]d]\n", i+1, i)
	}
	quoted := strconv.Quote(repeatedString(30))
	for name, c := range map[string]struct {
		text string
		line int // 0 if it is accepted
	}{
		"long string":           {repeatedString(30), 2},
		"below the limit":       {repeatedString(20), 0},
		"several documents":     {repeatedString(15) + "---\n" + repeatedString(15), 5},
		"exponential":           {nested.String(), 14},
		"before a syntax error": {"---\n" + repeatedString(30) + "---\n\"open", 3},
		"recursive":             {"a: 1\nb: &b [*b]\n", 2},
		"merge keys":            {"a: &a {k: " + strings.Repeat("x", 100_000) + "}\nb: [" + strings.Repeat("{<<: *a},", 30) + "]", 2},
		"inline patch":          {"patches:\n- patch: " + quoted, 2},
		"escaped inline patch":  {"patch: " + strings.ReplaceAll(quoted, "*", `\x2a`), 1},
		"binary inline patch":   {"patch: !!binary " + base64.StdEncoding.EncodeToString([]byte(repeatedString(30))), 1},
		"repeated patch":        {"- &p " + strconv.Quote(repeatedString(12)) + "\n- *p\n", 2},
		"ConfigMap data":        {"data: {file: " + quoted + "}", 0},
		"large, but no alias":   {"a: '" + strings.Repeat("x * & ", 400_000) + "'", 0},
		"not YAML":              {"{ *", 0},
	} {
		exceeded, _ := errors.AsType[LimitError](Check([]byte(c.text)))
		assert.Check(t, exceeded.Line == c.line, "%s: line %d", name, exceeded.Line)
	}
}
