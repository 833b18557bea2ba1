package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions/load"
)

// resolveDrillArg returns the drill type for an argument that is a type or a drill file. A file's fields set the flags that are not on the
// command line.
func resolveDrillArg(cmd *cobra.Command, argument string) (string, error) {
	if slices.Contains(drillTypeNames(), argument) {
		return argument, nil
	}
	data, err := session.ReadFile(cmd.Context(), argument)
	if err != nil {
		return "", failure.WithHint(fmt.Errorf("%q is neither a drill type (%s) nor a readable file", argument,
			strings.Join(drillTypeNames(), ", ")), "see `quorate drill run --help`")
	}
	data = texts.Decode(data)
	if err := yamlnode.Check(data); err != nil {
		return "", fmt.Errorf("%s: %w", argument, err)
	}
	name, err := parseDrillFile(data, cmd.LocalNonPersistentFlags())
	if err != nil {
		return "", fmt.Errorf("%s: %w", argument, explainYAMLError(err, data))
	}
	warnInvisibleCharacter(cmd.ErrOrStderr(), argument, data)
	return name, nil
}

// flagsNotInDrillFile returns the flags that control how a drill is run. They are not part of its definition.
func flagsNotInDrillFile() []string {
	return []string{
		"auto-approve", "dry-run", "report", "notify-command", flagRunBackupCommand, flagSkipBackupCheck, assumeSafeFlag, "help",
	}
}

func decodeDrillFields(data []byte) (fields map[string]yaml.Node, err error) {
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	err = decoder.Decode(&fields)
	invalid, isInvalid := errors.AsType[*yaml.TypeError](err)
	switch {
	case isInvalid && strings.Contains(invalid.Errors[0], "already defined"):
		return nil, failure.WithHint(errors.New(texts.SafeLine(invalid.Errors[0])),
			"give each field once. A query can have several statements, and a repeatable field takes a list")
	case isInvalid:
		return nil, errors.New("not a drill file: expected a YAML mapping with fields such as `drill: region-loss`")
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	}
	if err := decoder.Decode(new(yaml.Node)); !errors.Is(err, io.EOF) {
		return nil, errors.New("a drill file must contain only one YAML document. Remove the \"---\" separator and everything after it")
	}
	return fields, nil
}

// parseDrillFile sets flags from the fields of a drill file, and returns the drill type. It reports all problems together.
func parseDrillFile(data []byte, flags *pflag.FlagSet) (string, error) {
	fields, err := decodeDrillFields(data)
	if err != nil {
		return "", err
	}
	known := []string{"drill"}
	flags.VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(flagsNotInDrillFile(), f.Name) {
			known = append(known, f.Name)
		}
	})
	var problems *multierror.Error
	name := ""
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		value, flag := fields[key], flagForDrillField(key)
		var err error
		switch {
		case flag != key && fields[flag].Kind != 0:
			err = fmt.Errorf("field %q is the earlier name of %q: give only one of them", key, flag)
		case key == flagSkipBackupCheck:
			err = fmt.Errorf("a drill file cannot waive the backup check: pass --%s on the command line instead", key)
		case !slices.Contains(known, flag):
			err = fmt.Errorf("unknown field %q: %s", key, texts.SuggestName(key, known))
		case key == "drill":
			name = value.Value
		case !flags.Changed(flag):
			err = setFlagFromField(flags, key, value)
		}
		if err != nil {
			problems = multierror.Append(problems, fmt.Errorf("line %d: %w", value.Line, err))
		}
	}
	if !slices.Contains(drillTypeNames(), name) {
		problems = multierror.Append(problems, fmt.Errorf("invalid drill type %q: field \"drill\" must be one of %s", name,
			strings.Join(drillTypeNames(), ", ")))
	}
	return name, problems.ErrorOrNil()
}

// setFlagFromField sets the flag for a drill file field. A repeatable flag accepts a list. As in a topology, null leaves a field unset.
func setFlagFromField(flags *pflag.FlagSet, name string, value yaml.Node) error {
	flag, values := flags.Lookup(flagForDrillField(name)), []*yaml.Node{&value}
	if _, repeats := flag.Value.(pflag.SliceValue); repeats && value.Kind == yaml.SequenceNode {
		values = value.Content
	}
	for _, v := range values {
		if v = cmp.Or(v.Alias, v); v.ShortTag() == "!!null" {
			continue
		}
		if v.Kind != yaml.ScalarNode {
			return fmt.Errorf("field %q must be a single value, not a list or mapping", name)
		}
		if err := flags.Set(flag.Name, v.Value); err != nil {
			return fmt.Errorf("field %q has invalid value %q: %s", name, v.Value, flagValueHint(flag, v.Value))
		}
	}
	return nil
}

// flagValueHint describes the valid values of a flag that rejected value.
func flagValueHint(flag *pflag.Flag, value string) string {
	switch flag.Value.Type() {
	case "duration":
		return load.DurationHint(value)
	case "bool":
		return "use true or false"
	case "int":
		return "use an integer"
	}
	return "see `quorate drill run --help`"
}

// flagForDrillField also accepts the names that stored drill files have for six flags.
func flagForDrillField(field string) string {
	return cmp.Or(map[string]string{
		"ask": "probe", "at-most": "max-replicas", "lasts": "duration", "recover": "max-recovery-time", "writes-lost": "max-lost-writes",
		"watch": "observe",
	}[field], field)
}

// describeInvalidField words a flag's error for the topology's field of the same name.
func describeInvalidField(err error) error {
	if invalid, is := errors.AsType[*pflag.InvalidValueError](err); is {
		flag := invalid.GetFlag()
		return fmt.Errorf("field %q has invalid value %q: %s", flag.Name, invalid.GetValue(), flagValueHint(flag, invalid.GetValue()))
	}
	return err
}
