// Package suggest adds the flags that select a deployment to the commands that a message suggests, so that a copied command acts on the
// same deployment. Messages name commands without those flags. The package is pure.
package suggest

import (
	"regexp"
	"slices"
	"strings"
)

// Flag is a flag of the running command.
type Flag struct {
	// Names are its spellings. The first is printed.
	Names []string
	// Value is quoted for a shell.
	Value string
}

// Completer completes the commands in a text. A nil Completer changes nothing.
type Completer struct {
	// Commands are the subcommands of quorate that act on a deployment.
	Commands []string
	// ValueFlags take a value. A text that ends with one refers to the flag, and is not a command to run.
	ValueFlags []string
	Flags      []Flag
}

const word = "(?:'[^'\n]*'|\\\\'|[^\\s`'\x1b])"

// commandPattern matches a command in backticks, or one that follows a colon, a pipe or a line's indentation. The latter ends with its
// clause, or at a comment.
var commandPattern = regexp.MustCompile("(?m)(?:`|`[^`\n]*\\| )(quorate (?: |" + word + ")+)`|(?:^ +|: |\\| )(quorate(?: " + word + "+)+)")

// clauseEnd matches the first part of a bare command's match that is prose, and shellEnd the end of quorate's own arguments.
var (
	clauseEnd = regexp.MustCompile(`[.,;:)]+$|^[#(]`)
	shellEnd  = regexp.MustCompile(`^(--$|[|<>&])`)
	words     = regexp.MustCompile(word + "+")
)

// Complete adds the flags that each command lacks, except in a value in double quotes. A second call changes nothing.
func (c *Completer) Complete(text string) string {
	var out strings.Builder
	for _, part := range c.split(text) {
		out.WriteString(part.text)
	}
	return out.String()
}

// Words completes a line, and splits it at its spaces. A command is one word, so that it can be copied after wrapping.
func (c *Completer) Words(line string) []string {
	out := []string{""}
	for _, part := range c.split(line) {
		pieces := []string{part.text}
		if !part.isCommand {
			pieces = strings.Split(part.text, " ")
		}
		out[len(out)-1] += pieces[0]
		out = append(out, pieces[1:]...)
	}
	return out
}

type part struct {
	text      string
	isCommand bool
}

// kubectlPattern matches a kubectl command that depends on the kubeconfig's contexts.
var kubectlPattern = regexp.MustCompile(`\bkubectl (--context |config get-contexts)`)

// quotedPattern matches text in double quotes, with the equals sign of a log's key=value.
var quotedPattern = regexp.MustCompile(`=?"(?:\\.|[^"\\\n])*"`)

// isQuotedValue reports whether a position is inside a value that a message quotes.
func isQuotedValue(text string, at int) bool {
	lineStart := strings.LastIndexByte(text[:at], '\n') + 1
	line, _, _ := strings.Cut(text[lineStart:], "\n")
	return slices.ContainsFunc(quotedPattern.FindAllStringIndex(line, -1), func(span []int) bool {
		return line[span[0]] == '"' && span[0] < at-lineStart && at-lineStart < span[1]
	})
}

func (c *Completer) completeKubectl(text string) string {
	flag := slices.IndexFunc(c.Flags, func(f Flag) bool { return f.Names[0] == "--kubeconfig" })
	if flag < 0 {
		return text
	}
	for _, m := range slices.Backward(kubectlPattern.FindAllStringSubmatchIndex(text, -1)) {
		if !isQuotedValue(text, m[0]) {
			text = text[:m[2]] + "--kubeconfig " + c.Flags[flag].Value + " " + text[m[2]:]
		}
	}
	return text
}

func (c *Completer) split(text string) (parts []part) {
	if c != nil {
		text = c.completeKubectl(text)
	}
	whole := text
	for c != nil && len(c.Flags) > 0 {
		m := commandPattern.FindStringSubmatchIndex(text)
		if m == nil {
			break
		}
		start, end := max(m[2], m[4]), max(m[3], m[5])
		if m[2] < 0 {
			end = start + clauseLength(text[start:end])
		}
		completed, isCommand := c.addFlags(text[start:end])
		if isQuotedValue(whole, len(whole)-len(text)+start) {
			completed, isCommand = text[start:end], false
		}
		if m[2] >= 0 { // the closing backtick must not open another command
			completed, end = completed+"`", end+1
		}
		parts, text = append(parts, part{text: text[:start]}, part{completed, isCommand}), text[end:]
	}
	return append(parts, part{text: text})
}

func clauseLength(command string) int {
	for _, at := range words.FindAllStringIndex(command, -1) {
		switch end := clauseEnd.FindStringIndex(command[at[0]:at[1]]); {
		case end == nil:
		case end[0] == 0:
			return at[0] - 1
		default:
			return at[0] + end[0]
		}
	}
	return len(command)
}

func (c *Completer) addFlags(command string) (completed string, isCommand bool) {
	var own []string
	end := 0
	for _, at := range words.FindAllStringIndex(command, -1) {
		if shellEnd.MatchString(command[at[0]:at[1]]) {
			break
		}
		name, _, _ := strings.Cut(command[at[0]:at[1]], "=")
		own, end = append(own, name), at[1]
	}
	if len(own) < 2 || !slices.Contains(c.Commands, own[1]) || slices.Contains(own, "--help") ||
		slices.Contains(c.ValueFlags, own[len(own)-1]) && strings.HasSuffix(command[:end], own[len(own)-1]) {
		return command, false
	}
	completed = command[:end]
	for _, flag := range c.Flags {
		if !slices.ContainsFunc(flag.Names, func(name string) bool { return slices.Contains(own, name) }) {
			completed += " " + flag.Names[0] + " " + flag.Value
		}
	}
	return completed + command[end:], true
}
