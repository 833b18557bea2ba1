package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
)

var errNotApproved = errors.New("not approved; nothing was changed")

func (a *app) confirmYes(ctx context.Context, question string) error {
	return a.confirmAnswer(ctx, question, "yes")
}

// confirmAnswer prompts, and returns errNotApproved unless the answer is wanted. If a name is expected and the user types "yes", it
// prompts once more.
func (a *app) confirmAnswer(ctx context.Context, question, wanted string) error {
	text, err := a.promptForLine(ctx, question)
	if err == nil && wanted != "yes" && strings.EqualFold(text, "yes") {
		fmt.Fprintln(a.err, "'yes' is not accepted here. Type the name to confirm.")
		text, err = a.promptForLine(ctx, question)
	}
	if err == nil && text != wanted {
		return errNotApproved
	}
	return err
}

// promptForLine prints the question and waits for one line or an interrupt.
func (a *app) promptForLine(ctx context.Context, question string) (string, error) {
	fmt.Fprint(a.err, question)
	answer := make(chan string, 1)
	go func() {
		answer <- strings.TrimSpace(readLineUnbuffered(a.in))
	}()
	select {
	case text := <-answer:
		return text, nil
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

// readLineUnbuffered reads up to a newline or the end of the input. It never reads ahead, because the next line may answer another prompt.
func readLineUnbuffered(r io.Reader) string {
	var line strings.Builder
	for buf := make([]byte, 1); ; {
		n, err := r.Read(buf)
		if n > 0 && buf[0] != '\n' {
			line.WriteByte(buf[0])
		}
		if err != nil || n > 0 && buf[0] == '\n' {
			return line.String()
		}
	}
}
