package profiles

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// This file has the rules that the built-in profiles meet by construction, and on which the rest of quorate relies.

// validateUserProfile validates a profile with its plain and its secure connection, because a topology may select either.
func validateUserProfile(data []byte) (definitions []Profile, errs []error) {
	for _, opts := range []ConnectionOptions{{AdvertisedScheme: "http"}, {AdvertisedScheme: "https", CertDir: "/certificates"}} {
		d, err := Decode(data, opts)
		if err != nil {
			return nil, []error{err}
		}
		v := &userProfileValidator{Profile: d, errs: d.Validate()}
		v.validateNames()
		v.validateVoters()
		v.validateCertificates()
		v.validateCommandLine()
		v.validateDataPaths()
		v.validateFlagRules()
		v.validatePrerequisites()
		definitions = append(definitions, d)
		if errs = v.errs; len(errs) > 0 {
			break // the other connection would repeat most errors
		}
	}
	return definitions, errs
}

type userProfileValidator struct {
	Profile
	errs []error
}

func (v *userProfileValidator) require(holds bool, path, format string, args ...any) {
	if !holds {
		v.errs = append(v.errs, errors.New(path+": "+fmt.Sprintf(format, args...)))
	}
}

var (
	dnsLabelPattern    = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$`)
	portNamePattern    = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]{0,13}[a-z0-9])?$`)
	fileNamePattern    = regexp.MustCompile(`^[a-z0-9]{1,20}([-.][a-z0-9]{1,20}){0,2}$`)
	directoryPattern   = regexp.MustCompile(`^(/[A-Za-z0-9._-]{1,63}){1,10}/?$`)
	subjectPattern     = regexp.MustCompile(`^[ -~]{0,64}$`)
	alternativePattern = regexp.MustCompile(`^(\*\.)?[a-z0-9]([-a-z0-9.]{0,200}[a-z0-9])?$`)
)

const (
	maxPort      = 65535
	dnsLabelRule = "use at most 63 lower-case letters, digits and hyphens"
)

func (v *userProfileValidator) validateNames() {
	v.require(v.Name == "" || dnsLabelPattern.MatchString(v.Name), "name", "%q is not a valid name; %s", v.Name, dnsLabelRule)
	v.require(v.Container == "" || dnsLabelPattern.MatchString(v.Container), "container", "%q is not a valid container name; %s",
		v.Container, dnsLabelRule)
	v.require(len(v.CompatibleDigests) == 0, "compatibleDigests", "only a built-in profile can have this key")
	v.require(v.SeedPort >= 0 && v.SeedPort <= maxPort, "seedPort", "%d is not a port number", v.SeedPort)
	for _, name := range slices.Sorted(maps.Keys(v.Ports)) {
		v.require(portNamePattern.MatchString(name), "ports", "%q is not a valid port name; use at most 15 lower-case letters, digits "+
			"and hyphens", name)
		v.require(v.Ports[name] > 0 && v.Ports[name] <= maxPort, appendKey("ports", name), "%d is not a port number", v.Ports[name])
	}
}

// Models returns the values of a profile's model key.
func Models() []string { return []string{"quorum-group", "ranges", "none"} }

func (v *userProfileValidator) validateVoters() {
	v.require(v.Model == "" || slices.Contains(Models(), string(v.Model)), "model", "%q is not one of: %s", v.Model,
		strings.Join(Models(), ", "))
	const most = 99
	v.require(v.Topology.Replicas >= 0 && v.Topology.Replicas <= most, "topology.replicas", "%d is not a number from 1 to %d",
		v.Topology.Replicas, most)
	var failures []string
	for _, failure := range slices.Sorted(maps.Keys(v.DefaultVoters)) {
		voters := v.DefaultVoters[failure]
		v.require(voters%2 == 1 && voters <= most, appendKey("defaultVoters", string(failure)), "%d is not an odd number from 1 to %d",
			voters, most)
		failures = append(failures, string(failure))
	}
	v.require(v.DefaultVoters == nil || slices.Equal(failures, []string{"node", "region", "zone"}), "defaultVoters",
		`must have exactly the keys "node", "zone" and "region"`)
	quota := v.Topology.DataQuota
	v.require(quota == DataQuota{} || quota.Copies > 0 && quota.Flag != "", "topology.dataQuota",
		`the field "flag" is required, and "copies" must be at least 1`)
}

func (v *userProfileValidator) validateCertificates() {
	c := v.Certificates
	v.require(c.Directory == "" || directoryPattern.MatchString(c.Directory), "certificates.directory",
		"%q must be an absolute path of letters, digits, dots, hyphens and underscores", c.Directory)
	if reflect.DeepEqual(c, Certificates{Directory: c.Directory}) {
		return // quorate issues no certificates
	}
	const fileNameRule = "%q is not a valid file name; use lower-case letters and digits, separated by at most two dots or hyphens"
	v.require(fileNamePattern.MatchString(c.Trusted), "certificates.trusted", fileNameRule+", such as ca.crt", c.Trusted)
	v.require(v.Ports[c.Port] > 0, "certificates.port", "must be the name of the entry in \"ports\" on which a replica presents its "+
		"certificate")
	v.require(slices.ContainsFunc(c.Issued, func(f Certificate) bool { return f.Server }), "certificates.issued",
		"needs a certificate with `server: true`")
	v.require(c.ReadableBy == "" || c.ReadableBy == ReadableByGroup, "certificates.readableBy", "must be %q, or omitted", ReadableByGroup)
	files := []string{strings.TrimSuffix(strings.TrimSuffix(c.Trusted, ".crt"), ".key")}
	for i, f := range c.Issued {
		at := fmt.Sprintf("certificates.issued[%d]", i)
		v.require(fileNamePattern.MatchString(f.File), at+".file", fileNameRule, f.File)
		v.require(!slices.Contains(files, f.File), at+".file", "%q is already the name of a certificate or of the CA bundle", f.File)
		v.require(f.User != "" && subjectPattern.MatchString(f.User), at+".user", "the common name must have 1 to 64 ASCII characters")
		v.require(subjectPattern.MatchString(f.Organization), at+".organization", "must have at most 64 ASCII characters")
		v.require(f.Server || f.Client, at, "set `server: true`, `client: true` or both")
		for j, name := range f.Names {
			v.require(alternativePattern.MatchString(strings.ReplaceAll(name, "{zone}", "zone")), fmt.Sprintf("%s.names[%d]", at, j),
				"%q is not a DNS name; the only placeholder is {zone}", name)
		}
		files = append(files, f.File)
	}
}

func (v *userProfileValidator) validateDataPaths() {
	for _, container := range slices.Sorted(maps.Keys(v.DataPaths)) {
		at := appendKey("dataPaths", container)
		v.require(dnsLabelPattern.MatchString(container), at, "%q is not a valid container name; %s", container, dnsLabelRule)
		v.require(len(v.DataPaths[container]) > 0, at, "lists no path")
		for _, dir := range v.DataPaths[container] {
			v.require(directoryPattern.MatchString(dir), at,
				"%q must be an absolute path of letters, digits, dots, hyphens and underscores", dir)
		}
	}
}

func (v *userProfileValidator) requirePattern(path, pattern string) {
	_, err := regexp.Compile(pattern)
	v.require(err == nil, path, "%v", err)
}

func (v *userProfileValidator) validateCommandLine() {
	line := v.CommandLine
	v.requirePattern("commandLine.start", line.Start)
	v.requirePattern("commandLine.changesMembers", line.ChangesMembers)
	v.requirePattern("commandLine.expansion.rotator.command", line.Expansion.Rotator.Command)
	for i, dir := range line.Checks.Directories {
		at := fmt.Sprintf("commandLine.checks.directories[%d]", i)
		v.requirePattern(at+".path", dir.Path)
		v.requirePattern(at+".inMemory", dir.InMemory)
		v.require(dir.Name != "" && (len(dir.Flags) > 0 || dir.Variable != ""), at,
			`the field "name" is required, and "flags" or "variable"`)
		v.require(dir.InMemory == "" || len(dir.Flags) > 0, at+".inMemory", `requires the field "flags"`)
	}
}

// validatePrerequisites rejects a capability without the others that its steps use.
func (v *userProfileValidator) validatePrerequisites() {
	h, m := v.Hooks, v.Members
	has := map[string]bool{
		"hooks.healthCheck": h.HealthCheck != nil, "hooks.clusterID": h.ClusterID != nil, "hooks.quorumRead": h.QuorumRead != nil,
		"hooks.noQuorum": h.NoQuorum != nil, "hooks.ownStatus": h.OwnStatus != nil, "hooks.quota": h.Quota != nil,
		"hooks.memberIdentity": h.MemberIdentity != nil, "members.list": m.List != nil, "members.listEntry": m.ListEntry != "",
		"members.initialListFlag": m.InitialListFlag != "", "members.preAdd": m.PreAdd != nil, "members.postAdd": m.PostAdd != nil,
		"members.preRemove": m.PreRemove != nil, "members.cancelRemoval": m.CancelRemoval != nil, "members.checks": m.Checks != nil,
		"members.draining": m.Draining != nil, "members.draining.value": m.Draining != nil && m.Draining.Value != "",
		"members.address": m.Address != nil, "members.recovery": m.Recovery != nil, "snapshots": v.Snapshots != nil,
		"commandLine.checks.directories": len(v.CommandLine.Checks.Directories) > 0,
		"hooks.quota.inOwnStatus":        h.Quota != nil && h.Quota.InOwnStatus,
		"archive":                        v.Archive != nil, "configuration": v.Configuration != nil,
		"members.startupState": m.StartupState, "members.initialStateVariable": m.InitialStateVariable,
		"scripts": v.Scripts != nil, "upgrade.imageCheck.scripts": v.Upgrade.ImageCheck != nil && len(v.Upgrade.ImageCheck.Scripts) > 0,
	}
	for _, rule := range [][]string{
		{"hooks.noQuorum", "hooks.quorumRead"},
		{"upgrade.imageCheck.scripts", "scripts"},
		{"archive", "configuration", "hooks.clusterID", "hooks.noQuorum", "members.startupState"},
		{"hooks.quota.inOwnStatus", "hooks.ownStatus"},
		{"hooks.ownStatus", "hooks.quorumRead", "hooks.noQuorum", "members.list"},
		{"hooks.quota", "hooks.healthCheck"},
		{"members.list", "hooks.healthCheck"},
		{"members.initialListFlag", "members.list", "members.listEntry", "members.preAdd", "members.postAdd", "members.preRemove"},
		{"members.preAdd", "members.list"},
		{"members.postAdd", "members.list"},
		{"members.preRemove", "members.list"},
		{"members.cancelRemoval", "members.preRemove"},
		{"members.checks", "members.preRemove"},
		{"members.draining", "members.cancelRemoval", "members.draining.value"},
		{"members.address", "members.list"},
		{"members.recovery", "members.list"},
		{"members.initialStateVariable", "members.startupState"},
		{
			"snapshots", "members.initialListFlag", "hooks.clusterID", "hooks.ownStatus", "hooks.memberIdentity",
			"commandLine.checks.directories",
		},
	} {
		missing := slices.DeleteFunc(slices.Clone(rule[1:]), func(key string) bool { return has[key] })
		v.require(!has[rule[0]] || len(missing) == 0, rule[0], "also requires %s", strings.Join(missing, ", "))
	}
}
