package cli

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
)

// flagProblems returns all problems with the flags of a permanent name server that can be found without contacting anything.
func (o inClusterOptions) flagProblems() error {
	return errors.Join(
		hostPort("--listen", o.listen, "127.0.0.1:5300"),
		hostPort("--health", o.health, "127.0.0.1:8080"),
		o.standing.keeps(),
	)
}

// hostPort checks an address to listen on; empty: none.
func hostPort(flag, address, example string) error {
	if address == "" {
		return nil
	}
	_, port, err := net.SplitHostPort(address)
	if err == nil {
		_, err = strconv.ParseUint(port, 10, 16)
	}
	if err != nil {
		return fmt.Errorf("%s %q is invalid: expected host:port, such as %s", flag, address, example)
	}
	return nil
}

// stateBegins is how a file written for --state begins.
const stateBegins = `{"format_version":`

// keeps says why the file of --state cannot be meant: its directory does not exist, or it contains something else, which would
// be overwritten.
func (o standingOptions) keeps() error {
	if o.state == "" {
		return nil
	}
	if info, err := os.Stat(filepath.Dir(o.state)); err != nil || !info.IsDir() {
		return fmt.Errorf("--state %s: the directory \"%s\" does not exist", o.state, filepath.Dir(o.state))
	}
	file, err := os.Open(o.state)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("--state %s: %w", o.state, err)
	}
	defer file.Close() //nolint:errcheck // it was only read
	head := make([]byte, len(stateBegins))
	n, err := io.ReadFull(file, head)
	switch {
	case errors.Is(err, io.EOF): // an empty file may be overwritten
		return nil
	case err != nil && n == 0:
		return fmt.Errorf("--state %s: %w", o.state, err)
	case string(head) != stateBegins:
		return fmt.Errorf("--state %s: refusing to overwrite a file that is not a `quorate dns serve` state file. Choose another path",
			o.state)
	}
	return nil
}
