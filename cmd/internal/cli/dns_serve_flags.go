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

// flagProblems returns all problems with the flags of a standalone DNS server that can be found offline.
func (o inClusterOptions) flagProblems() error {
	return errors.Join(
		hostPort("--listen", o.listen, "127.0.0.1:5300"),
		hostPort("--health", o.health, "127.0.0.1:8080"),
		o.standing.keeps(),
	)
}

// hostPort accepts host:port or an empty address.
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

// stateBegins is the start of every file written for --state.
const stateBegins = `{"format_version":`

// keeps rejects a --state path whose directory does not exist, or that would overwrite an unrelated file.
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
