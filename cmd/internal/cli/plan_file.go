package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/atomicfile"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
)

// maxPlanFileSize is far more than a plan for a thousand clusters needs.
const maxPlanFileSize = 256 << 20

var errNotRegularFile = errors.New("not a regular file")

// readSavedPlan reports every error as invalid input.
func readSavedPlan(file string) (*planner.SavedPlan, error) {
	data, err := readPlanFile(file)
	if err != nil {
		return nil, failure.InvalidInput(err)
	}
	saved, err := planner.DecodeSaved(texts.Decode(data))
	if err != nil {
		return nil, failure.InvalidInput(fmt.Errorf("%s: %w", file, err))
	}
	return saved, nil
}

func readPlanFile(file string) ([]byte, error) {
	info, err := os.Stat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, &fs.PathError{Op: "cannot read the saved plan", Path: file, Err: fs.ErrNotExist}
	case err != nil:
		return nil, fmt.Errorf("cannot read the saved plan: %w", err)
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("cannot read saved plan %s: %w", file, errNotRegularFile)
	case info.Size() > maxPlanFileSize:
		return nil, fmt.Errorf("%s is too large to be a saved plan (%d bytes). Specify a file saved by `quorate plan -o`", file,
			info.Size())
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("cannot read the saved plan: %w", err)
	}
	return data, nil
}

// validatePlanFileName rejects values that are probably not meant as a file name: an empty string (an unset variable in a script), "-",
// and the output formats that -o selects in other tools.
func validatePlanFileName(file string) error {
	switch file {
	case "":
		return errors.New("-o requires a file name for the saved plan. Specify a file name, or remove -o")
	case "-":
		return errors.New("cannot save a plan to standard output, because a saved plan must be readable only by its owner. Pass a file " +
			"name to -o. To print the plan instead, run `quorate plan --output json`")
	case "json", "text", "yaml", "wide":
		return fmt.Errorf("`quorate plan -o` takes a file name, not an output format. To print JSON, use `quorate plan --output json`. "+
			"To save the plan to a file named \"%s\", use `-o ./%s`", file, file)
	}
	return nil
}

// checkPlanFileWritable refuses to overwrite anything but a saved plan. It also runs before the clusters are read, so that the command
// fails early.
func checkPlanFileWritable(file string) error {
	info, err := os.Lstat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if _, err := os.Stat(filepath.Dir(file)); errors.Is(err, fs.ErrNotExist) {
			return failure.InvalidInput(fmt.Errorf("cannot save the plan: directory \"%s\" does not exist", filepath.Dir(file)))
		} else if err != nil {
			return failure.InvalidInput(fmt.Errorf("cannot save the plan: %w", err))
		}
		return nil
	case err != nil:
		return failure.InvalidInput(fmt.Errorf("cannot save the plan: %w", err))
	case !info.Mode().IsRegular():
		return failure.InvalidInput(fmt.Errorf("\"%s\" is not a regular file; choose another path with -o", file))
	}
	if _, err := readSavedPlan(file); errors.Is(err, planner.ErrNotSaved) || info.Size() > maxPlanFileSize {
		return failure.InvalidInput(fmt.Errorf("\"%s\" already exists and is not a saved plan; remove it, or choose another path with "+
			"-o", file))
	}
	return nil
}

// writeSavedPlan writes the plan atomically, readable only by its owner.
func writeSavedPlan(file string, saved *planner.SavedPlan) error {
	data, err := planner.EncodeSaved(saved)
	if err != nil {
		return err
	}
	if err := checkPlanFileWritable(file); err != nil {
		return err
	}
	pending, err := atomicfile.Prepare(file, data, nil)
	if err == nil {
		err = pending.Replace(file)
	}
	if err == nil {
		err = atomicfile.SyncDir(filepath.Dir(file))
	}
	if err != nil {
		return fmt.Errorf("cannot save the plan to %s: %w", file, err)
	}
	return nil
}
