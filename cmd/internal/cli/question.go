package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
)

// errNotApproved is the error of a command that was not approved.
var errNotApproved = errors.New("not approved; nothing was changed")

// ask waits for a yes or an interrupt.
func (a *app) ask(ctx context.Context, question string) error { return a.askFor(ctx, question, "yes") }

// askFor asks a question, and continues only with the wanted answer. If that is a name, a yes is asked again.
func (a *app) askFor(ctx context.Context, question, wanted string) error {
	text, err := a.answer(ctx, question)
	if err == nil && wanted != "yes" && strings.EqualFold(text, "yes") {
		fmt.Fprintln(a.err, "'yes' is not accepted here. Type the name to confirm.")
		text, err = a.answer(ctx, question)
	}
	if err == nil && text != wanted {
		return errNotApproved
	}
	return err
}

// answer waits for one line, or for an interrupt.
func (a *app) answer(ctx context.Context, question string) (string, error) {
	fmt.Fprint(a.err, question)
	answer := make(chan string, 1)
	go func() {
		answer <- strings.TrimSpace(readLine(a.in))
	}()
	select {
	case text := <-answer:
		return text, nil
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

// readLine reads a single line and no further, since the next line may answer another question. Text that ends before the end
// of a line is not an answer.
func readLine(r io.Reader) string {
	var line strings.Builder
	for one := make([]byte, 1); ; {
		n, err := r.Read(one)
		if n > 0 && one[0] != '\n' {
			line.WriteByte(one[0])
		}
		if err != nil || n > 0 && one[0] == '\n' {
			return line.String()
		}
	}
}
