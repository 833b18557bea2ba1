package profiles

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Decode decodes the content of a profile.yaml, with commands that connect to the database as opts specifies. It rejects unknown
// fields. Call Validate on the result before using its commands.
func Decode(data []byte, opts ConnectionOptions) (Profile, error) {
	var d Profile
	data, err := expandConnection(data, opts)
	if err != nil {
		return d, err
	}
	dec := yaml.NewDecoder(bytes.NewReader(data))
	dec.KnownFields(true)
	err = dec.Decode(&d)
	normalizeCommands(&d)
	d.applyDefaults()
	return d, withoutGoTypes(err)
}

// unknownFieldPattern matches the YAML decoder's error for an unknown field, which prints a Go type.
var unknownFieldPattern = regexp.MustCompile(`field (.+) not found in type .*`)

// decodeBuiltin is Decode for an embedded profile. It ignores unknown fields, which saves encoding and parsing the document again.
func decodeBuiltin(data []byte, opts ConnectionOptions) (Profile, error) {
	var d Profile
	var root yaml.Node
	if err := yaml.Unmarshal(data, &root); err != nil || len(root.Content) == 0 {
		return d, err
	}
	if _, err := expandConnectionNode(root.Content[0], opts); err != nil {
		return d, err
	}
	err := root.Decode(&d)
	normalizeCommands(&d)
	d.applyDefaults()
	return d, err
}

// withoutGoTypes rewords the YAML decoder's errors about unknown fields, and drops its heading.
func withoutGoTypes(err error) error {
	mismatch, ok := errors.AsType[*yaml.TypeError](err)
	if !ok {
		return err
	}
	return errors.New(unknownFieldPattern.ReplaceAllString(strings.Join(mismatch.Errors, "\n"), `unknown field "$1"`))
}

// Validate returns every error in the definition.
func (d Profile) Validate() []error {
	var errs []error
	if d.Name == "" {
		errs = append(errs, errors.New("the field \"name\" is missing"))
	}
	if d.Model == "" {
		errs = append(errs, errors.New("the field \"model\" is missing"))
	}
	if h := d.Hooks.Init; h != nil {
		errs = append(errs, h.WithPlaceholders(PlaceholderConfiguration, "").validate("hooks.init", d.SeedPort)...)
	}
	for fieldPath, h := range map[string]*Hook{
		"hooks.quorumRead": d.Hooks.QuorumRead, "hooks.noQuorum": d.Hooks.NoQuorum, "hooks.diagnosis": d.Hooks.Diagnosis,
	} {
		if h != nil {
			errs = append(errs, h.validate(fieldPath, d.SeedPort)...)
		}
	}
	for fieldPath, h := range map[string]*Hook{
		"hooks.clusterID": d.Hooks.ClusterID, "hooks.backup": d.Hooks.Backup,
		"hooks.memberIdentity": d.Hooks.MemberIdentity, "hooks.startupProgress": d.Hooks.StartupProgress,
	} {
		errs = append(errs, h.validateQuery(fieldPath, d.SeedPort)...)
	}
	errs = slices.Concat(errs, d.Layout.validate("layout"), validateSidecars("sidecars", d.Sidecars),
		validateGeneratedSecrets("generatedSecrets", d.GeneratedSecrets), d.Configuration.validate("configuration", d.SeedPort),
		d.Hooks.validateParticipationHooks(d.SeedPort), d.Hooks.validateLeaderKeys(d.Client), d.Archive.validate("archive", d.SeedPort))
	errs = slices.Concat(errs, d.EnvFlagConflict.validate("envFlagConflict", d.SeedPort), d.Scripts.validate("scripts", d.SeedPort),
		d.Endpoints.validate("endpoints", d.SeedPort), d.Import.validate("import", d.SeedPort, d.Hooks.LeadershipTransfer))
	errs = slices.Concat(errs, d.Configuration.AccountRules().validate("configuration.accounts", d.SeedPort, d.Hooks.LeadershipTransfer))
	errs = slices.Concat(errs, d.MemberName.validate("memberName"), validateValueRules("images", d.Images))
	if g := d.Hooks.HealthCheck; g != nil {
		errs = append(errs, g.validate("hooks.healthCheck", d.SeedPort)...)
	}
	if h := d.Hooks.LeadershipTransfer; h != nil {
		errs = append(errs, h.validate("hooks.leadershipTransfer", d.SeedPort)...)
	}
	if r := d.Hooks.Replication; r != nil {
		errs = append(errs, r.validate("hooks.replication", d.SeedPort)...)
	}
	if v := d.Hooks.Voters; v != nil {
		errs = append(errs, v.validate("hooks.voters", d.SeedPort)...)
	}
	errs = append(errs, d.Hooks.validateDrillAndCapacityHooks(d.SeedPort)...)
	errs = slices.Concat(errs, d.Hooks.validatePlacement(d.SeedPort), d.validateGroups())
	errs = append(errs, d.Hooks.OwnStatus.validate("hooks.ownStatus", d.SeedPort)...)
	if d.Client != nil {
		errs = append(errs, validateInvocation("client", d.Client.Argv, d.Client.Container, nil)...)
	}
	for i, setting := range d.Settings {
		fieldPath := fmt.Sprintf("settings[%d]", i)
		errs = append(errs, setting.Show.validate(fieldPath+".show", d.SeedPort)...)
		errs = append(errs, setting.Set.validate(fieldPath+".set", d.SeedPort)...)
	}
	errs = append(errs, d.Snapshots.validate("snapshots", d.SeedPort)...)
	errs = append(errs, d.Members.validate("members", d.SeedPort)...)
	errs = append(errs, d.Members.validateOrder("members", d.Model, d.SeedPort)...)
	errs = append(errs, d.Identity.validate("identity", d.SeedPort)...)
	errs = append(errs, d.Upgrade.validate("upgrade", d.SeedPort)...)
	return errs
}
