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

// validateStandaloneFlags returns all problems with the flags of a standalone DNS server that can be found offline.
func (o inClusterOptions) validateStandaloneFlags() error {
	return errors.Join(
		validateListenAddress("--listen", o.listen, "127.0.0.1:5300"),
		validateListenAddress("--health", o.health, "127.0.0.1:8080"),
		o.server.validateStateFile(),
	)
}

// validateListenAddress accepts host:port or an empty address.
func validateListenAddress(flag, address, example string) error {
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

// stateFilePrefix is the start of every file written for --state.
const stateFilePrefix = `{"format_version":`

// validateStateFile rejects a --state path whose directory does not exist, or that would overwrite an unrelated file.
func (o sharedDNSServeFlags) validateStateFile() error {
	if o.stateFile == "" {
		return nil
	}
	if info, err := os.Stat(filepath.Dir(o.stateFile)); err != nil || !info.IsDir() {
		return fmt.Errorf("--state %s: the directory \"%s\" does not exist", o.stateFile, filepath.Dir(o.stateFile))
	}
	file, err := os.Open(o.stateFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("--state %s: %w", o.stateFile, err)
	}
	defer file.Close() //nolint:errcheck // only used for reading
	head := make([]byte, len(stateFilePrefix))
	n, err := io.ReadFull(file, head)
	switch {
	case errors.Is(err, io.EOF): // an empty file may be overwritten
		return nil
	case err != nil && n == 0:
		return fmt.Errorf("--state %s: %w", o.stateFile, err)
	case string(head) != stateFilePrefix:
		return fmt.Errorf("--state %s: refusing to overwrite a file that is not a `quorate dns serve` state file. Choose another path",
			o.stateFile)
	}
	return nil
}
