package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/clientinput"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions/kube"
)

// firstByteTimeout bounds the wait for the input's format, because the client may need no input.
const firstByteTimeout = 2 * time.Second

// runWithInput runs the client, or the loader for the input's format. If a dump arrives only after the client has started, the client gets
// no input, and the loader follows it.
func (a sqlCmd) runWithInput(ctx context.Context, w *session.Clusters, target session.ExecTarget, streams kube.Streams,
	args []string,
) (code int, err error) {
	input := clientinput.Open(streams.In, w.Profile.Client.Loaders)
	run := func(loader *profiles.Loader) (int, error) {
		if loader != nil {
			fmt.Fprintf(a.err, "the input is %s, so the arguments go to %s\n", loader.Name, loader.Argv[0])
		}
		streams.In = input.For(loader)
		return w.RunDatabaseClient(ctx, target, loader, streams, args...)
	}
	first := input.Loader(firstByteTimeout)
	if input.Err() == nil {
		code, err = run(first)
	}
	if late := input.Loader(0); late != first && code == 0 && err == nil {
		code, err = run(late)
	}
	if errors.Is(input.Err(), clientinput.ErrNotText) {
		return 0, failure.WithHint(failure.InvalidInput(clientinput.ErrNotText), "nothing was loaded. quorate decompresses gzip and "+
			"bzip2. Unpack any other format, or convert UTF-16 to UTF-8, and pipe the result into `quorate sql"+a.repeatArguments(args)+"`")
	} else if input.Err() != nil {
		return 0, failure.WithHint(failure.InvalidInput(input.Err()), "the input before that point may have been loaded. Check the file")
	}
	if code != 0 && err == nil && !input.HasArrived() {
		fmt.Fprintln(a.err, "note: no input has arrived yet. If it is a binary dump whose loader needs these arguments, save it to a file")
	}
	return code, err
}

func (a sqlCmd) repeatArguments(args []string) (text string) {
	for _, name := range []string{"cluster", "replica"} {
		if value := a.settings.GetString(name); value != "" {
			text += " --" + name + " " + planner.ShellQuote(value)
		}
	}
	if len(args) > 0 {
		text += " -- " + strings.Join(lists.Map(args, planner.ShellQuote), " ")
	}
	return texts.SafeLine(text)
}
