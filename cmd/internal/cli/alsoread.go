package cli

import (
	"path/filepath"

	"github.com/spf13/pflag"
)

// alsoRead names directories outside the Git work tree that the topology may reference. QUORATE_ALSO_READ also sets it, separated as in
// PATH. Settings files and drill files cannot, because they may come from the same source as the topology.
const alsoRead = "also-read"

func alsoReadFlag(flags *pflag.FlagSet) {
	flags.StringArray(alsoRead, nil, "allow the topology to reference files in this `directory`, outside its Git work tree (repeatable)")
}

// alsoRead returns the directories allowed by --also-read or QUORATE_ALSO_READ.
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
