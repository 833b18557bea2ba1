package cli

import (
	"path/filepath"

	"github.com/spf13/pflag"
)

// alsoRead is a flag with directories, which can also be set by the variable QUORATE_ALSO_READ, separated as in PATH. No
// settings file and no drill file can set it: such a file may be from the same source as the topology, whose reach the flag
// limits.
const alsoRead = "also-read"

func alsoReadFlag(flags *pflag.FlagSet) {
	flags.StringArray(alsoRead, nil, "allow the topology to reference files in this `directory`, outside its Git work tree (repeatable)")
}

// alsoRead returns the directories that the caller of the command allows.
func (a *app) alsoRead(flags *pflag.FlagSet) []string {
	dirs, err := flags.GetStringArray(alsoRead)
	if err != nil || len(dirs) == 0 {
		dirs = filepath.SplitList(a.settings.GetString(alsoRead))
	}
	out := make([]string, len(dirs))
	for i, dir := range dirs {
		out[i] = homePath(dir, a.env)
	}
	return out
}
