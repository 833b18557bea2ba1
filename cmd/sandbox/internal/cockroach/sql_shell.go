package cockroach

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strings"
)

// SQLShell implements `cockroach sql` without --execute. It executes each statement after reading its semicolon.
type SQLShell struct {
	In      io.Reader
	Out     io.Writer
	Prompt  string // empty if not interactive: prints only results, and exits at the first error
	Execute func(readStatement string) CommandResult
}

const welcomeBanner = `# This database is simulated by the sandbox and stores no tables. Supported statements include:
#   SELECT version();  SELECT crdb_internal.node_id();  SHOW ZONE CONFIGURATIONS;
# To exit, type: \q
`

// Run executes statements until the input ends, and returns any remaining output and the exit code.
func (s SQLShell) Run() (CommandResult, error) {
	if first := s.Execute("SELECT 1"); first.ExitCode != 0 { // check the connection before printing anything
		return first, nil
	}
	in, out := bufio.NewReader(s.In), terminalWriter{s.Out, s.Prompt != ""}
	if s.Prompt != "" {
		out.write(welcomeBanner)
	}
	for {
		statement, err := s.readStatement(in, out)
		if err != nil && !errors.Is(err, io.EOF) {
			return CommandResult{ExitCode: 1}, fmt.Errorf("read a statement: %w", err)
		}
		if statement != "" {
			result := s.Execute(statement)
			if s.Prompt == "" && result.ExitCode != 0 {
				return result, nil
			}
			reason, _, _ := strings.Cut(result.Stderr, "Failed running ")
			out.write(result.Stdout + reason)
		}
		if err != nil {
			return CommandResult{}, nil
		}
	}
}

// readStatement reads lines up to a semicolon. It returns io.EOF at the end of the input.
func (s SQLShell) readStatement(in *bufio.Reader, out terminalWriter) (string, error) {
	text := ""
	for {
		line, err := s.readLine(in, out, text != "")
		if word := strings.TrimSpace(line); text == "" && (word == `\q` || word == "quit" || word == "exit") {
			return "", io.EOF
		}
		text = strings.TrimSpace(text + " " + line)
		if err != nil || strings.HasSuffix(text, ";") {
			return text, err
		}
	}
}

// readLine reads one line. In interactive mode, it prints the prompt and echoes the input.
func (s SQLShell) readLine(in *bufio.Reader, out terminalWriter, continuation bool) (string, error) {
	if s.Prompt == "" {
		return in.ReadString('\n')
	}
	prompt := s.Prompt
	if continuation {
		prompt = strings.Repeat(" ", len(prompt)-3) + "-> "
	}
	out.write(prompt)
	var typed []rune
	for {
		key, _, err := in.ReadRune()
		switch {
		case err != nil:
			return string(typed), err
		case key == '\r' || key == '\n':
			out.write("\n")
			return string(typed), nil
		case key == 4 && len(typed) == 0: // Ctrl-D
			out.write("\n")
			return "", io.EOF
		case key == 3: // Ctrl-C
			out.write("^C\n" + prompt)
			typed = nil
		case (key == 8 || key == 127) && len(typed) > 0: // backspace
			typed = typed[:len(typed)-1]
			out.write("\b \b")
		case key >= ' ' && key != 127:
			typed = append(typed, key)
			out.write(string(key))
		}
	}
}

// terminalWriter converts LF to CRLF if the terminal is in raw mode.
type terminalWriter struct {
	io.Writer
	raw bool
}

func (t terminalWriter) write(text string) {
	if t.raw {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}
	_, _ = io.WriteString(t, text) // if the client has disconnected, the next read fails
}
