package cli

import (
	"context"
	"fmt"
	"strings"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
)

// promptForProfile offers the database that the image is named after. Without a terminal, it returns an error.
func (a initCmd) promptForProfile(ctx context.Context, f *initOptions) error {
	choices := strings.Join(profiles.Names(), ", ") + ", or a directory"
	if !a.inTerminal {
		return failure.InvalidInput(fmt.Errorf("cannot prompt for the database, because standard input is not a terminal: pass "+
			"--profile (%s)", choices))
	}
	q := initPrompt{
		flag: "--profile", text: "Database profile (" + choices + ")", answer: &f.Profile, describeInvalid: f.describeInvalidProfile,
	}
	if named := profiles.NamedByImage(f.Image); len(named) == 1 {
		q.defaultValue = named[0]
	}
	return a.promptUntilValid(ctx, &q)
}

// describeInvalidProfile returns "" if the profile can be used with the other flags, or the name is empty.
func (f initOptions) describeInvalidProfile(name string) string {
	f.Profile = name
	if _, err := f.readProfile(); name != "" && err != nil {
		return texts.SafeLine(strings.TrimPrefix(err.Error(), "--profile: "))
	}
	return ""
}
