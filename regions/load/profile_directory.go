package load

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// maxProfileSize is the size limit of a profile.yaml in bytes, both as a file and with its aliases expanded.
const maxProfileSize = 256 << 10

// ReadProfileFacts returns the facts of the profile that a value of spec.profile selects, or the reasons why it cannot be used.
func ReadProfileFacts(profile string, open ProfileOpener) (profiles.Profile, regions.Problems) {
	c := validator{problemCollector: newProblemCollector(), t: &regions.Topology{Spec: regions.Spec{Profile: profile}}}
	c.readProfileDirectory("", open)
	return c.t.ProfileFacts(), c.sortedProblems()
}

// readProfileDirectory sets the topology's ProfileSource, if spec.profile names a directory. topologyFile is only used in messages.
func (c validator) readProfileDirectory(topologyFile string, open ProfileOpener) {
	const field = "spec.profile"
	dir := c.t.Spec.Profile
	if !c.t.UsesProfileDirectory() || !c.validateDirectoryPath(field, dir, codeInvalidProfile, "./profiles/mydb") || open == nil {
		return
	}
	file := path.Join(path.Dir(strings.ReplaceAll(topologyFile, `\`, "/")), dir, profiles.FileName)
	data, err := readProfileFile(dir, open)
	switch {
	case err == nil:
	case path.Base(dir) == profiles.FileName:
		c.errorf(field, codeUnknownProfile, "remove /"+profiles.FileName, "spec.profile must name the profile's directory, not its file")
		return
	case errors.Is(err, fs.ErrNotExist):
		c.errorf(field, codeUnknownProfile, "set spec.profile to a directory with a "+profiles.FileName+", relative to the topology file. "+
			"`quorate profile show` prints a starting point", "%s does not exist", texts.SafeValue(file))
		return
	default:
		c.errorf(field, codeInvalidProfile, "put the directory and its "+profiles.FileName+" in the topology's git work tree. To use a "+
			"directory elsewhere, pass --also-read DIRECTORY", "cannot read %s: %s", texts.SafeValue(file), texts.SafeLine(err.Error()))
		return
	}
	var problems regions.Problems
	c.t.ProfileSource, problems = parseProfile(data, file)
	for i, p := range problems {
		c.items = append(c.items, positionedProblem{p, i})
	}
}

// readProfileFile returns at most one byte more than maxProfileSize.
func readProfileFile(dir string, open ProfileOpener) ([]byte, error) {
	files, err := open(dir)
	if err != nil {
		return nil, err
	}
	if info, err := fs.Stat(files, profiles.FileName); err != nil {
		return nil, err
	} else if !info.Mode().IsRegular() { // opening a named pipe would block
		return nil, errors.New("not a regular file")
	}
	file, err := files.Open(profiles.FileName)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	return io.ReadAll(io.LimitReader(file, maxProfileSize+1))
}

// validateDirectoryPath allows parent directories, which are common with kustomize, but nothing that depends on the machine or the network.
func (c validator) validateDirectoryPath(field, dir, code, example string) bool {
	hint, value := "use a path relative to the topology file, such as "+example, fmt.Sprintf("%s %q", field, truncateForMessage(dir))
	switch {
	case strings.HasPrefix(dir, "/"):
		c.errorf(field, code, hint, "%s is an absolute path, which is not portable between machines", value)
	case strings.Contains(dir, "://"), strings.ContainsAny(dir, "@?"):
		c.errorf(field, code, hint, "%s is remote, so its content could change without notice", value)
	case strings.ContainsAny(dir, "\\\x00\n"):
		c.errorf(field, code, hint+", with forward slashes", "%s is not a valid path", value)
	default:
		return true
	}
	return false
}
