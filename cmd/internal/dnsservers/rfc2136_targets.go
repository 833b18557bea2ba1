package dnsservers

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/rfc2136"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/internal/redact"
	"quorate.dev/quorate/regions"
)

type tsigKeySource struct {
	path, prefix               string // for error messages: spec.dns.publish[0].rfc2136, and "key" or "transferKey"
	name, file, env, algorithm string
}

// WriterMaxAttempts limits how often a long-running writer sends a failing update. It is low because the writer retries later anyway, and
// each attempt delays the records of other pods.
const WriterMaxAttempts = 3

// UpdateTargets returns the topology's RFC 2136 primary servers with their keys, without contacting them. attempts limits the sends per
// message; 0 selects the default. All key errors are reported together.
func (z DeploymentDNS) UpdateTargets(env func(string) string, attempts int) ([]sync.Target, error) {
	var out []sync.Target
	var problems *multierror.Error
	for i, p := range z.Topology.Spec.DNS.Publish {
		if p.RFC2136 == nil {
			continue
		}
		target, err := z.newUpdateTarget(env, fmt.Sprintf("spec.dns.publish[%d].rfc2136", i), *p.RFC2136, attempts)
		problems = multierror.Append(problems, err)
		out = append(out, target)
	}
	return out, problems.ErrorOrNil()
}

func (z DeploymentDNS) newUpdateTarget(env func(string) string, path string, p regions.RFC2136Publisher, attempts int) (sync.Target,
	error,
) {
	open := func() (dns.Provider, []string, error) { return z.openPublisher(env, path, p, attempts) }
	publisher, err := newKeyReloadingProvider(open, z.canReloadKeyFiles(p.KeyFile, p.TransferKeyFile), z.Log)
	if err != nil {
		return sync.Target{}, err
	}
	return sync.Target{Server: p.Server, Zone: p.Zone, Reverse: p.ReverseZones, Provider: publisher}, nil
}

// canReloadKeyFiles reports whether the files are regular files. A pipe from process substitution can be read only once.
func (z DeploymentDNS) canReloadKeyFiles(files ...string) bool {
	for _, file := range files {
		if file == "" {
			continue
		}
		if info, err := os.Stat(z.resolveTopologyPath(file)); err != nil || !info.Mode().IsRegular() {
			return false
		}
	}
	return true
}

// resolveTopologyPath resolves a relative path against the topology's directory.
func (z DeploymentDNS) resolveTopologyPath(file string) string {
	if filepath.IsAbs(file) {
		return file
	}
	return filepath.Join(filepath.Dir(z.TopologyFile), file)
}

// openPublisher returns a publisher with the current keys, and warnings about weak keys.
func (z DeploymentDNS) openPublisher(env func(string) string, path string, p regions.RFC2136Publisher, tries int) (dns.Provider,
	[]string, error,
) {
	key, warnings, err := z.loadTSIGKey(env, tsigKeySource{path, "key", p.KeyName, p.KeyFile, p.KeyEnv, p.Algorithm})
	if err != nil {
		return nil, nil, err
	}
	transfer := key
	if p.TransferKeyName != "" {
		var more []string
		if transfer, more, err = z.loadTSIGKey(env, tsigKeySource{
			path, "transferKey", p.TransferKeyName, p.TransferKeyFile, p.TransferKeyEnv, p.Algorithm,
		}); err != nil {
			return nil, nil, err
		}
		warnings = append(warnings, more...)
	}
	opened, err := rfc2136.Open(rfc2136.Config{
		Server: p.Server, Key: key, Transfer: transfer, QueriesOnly: p.Transfer == "query", Attempts: tries, Now: z.Now, Log: z.Log,
	})
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	return opened, warnings, nil
}

// loadTSIGKey returns a key and warnings about its weaknesses. Errors never include the key.
func (z DeploymentDNS) loadTSIGKey(env func(string) string, s tsigKeySource) (rfc2136.Key, []string, error) {
	var key rfc2136.Key
	var warnings []string
	var err error
	fieldPath := s.path + "." + s.prefix
	if s.file != "" {
		fieldPath += "File"
		file := z.resolveTopologyPath(s.file)
		key, warnings, err = ReadTSIGKeyFile(file, s.name)
		if err != nil {
			err = fmt.Errorf("%s: %w", file, err)
		}
	} else {
		fieldPath += "Env"
		key, warnings, err = tsigKeyFromEnv(env, s)
	}
	if err == nil && s.algorithm != "" && key.Algorithm != s.algorithm {
		err = fmt.Errorf("the TSIG key uses algorithm %s, but the topology specifies %s. Use the same algorithm in both", key.Algorithm,
			s.algorithm)
	}
	if err != nil && redact.MayBeCredential(s.file+s.env) {
		err = errors.New(redact.Hide(err.Error(), s.file+s.env))
	}
	if err != nil {
		return rfc2136.Key{}, nil, fmt.Errorf("%s: %w", fieldPath, err)
	}
	for i := range warnings {
		warnings[i] = fieldPath + ": " + warnings[i]
	}
	return key, warnings, nil
}

// ReadTSIGKeyFile reads a local key file, which may include files from anywhere on this machine.
func ReadTSIGKeyFile(file, name string) (rfc2136.Key, []string, error) {
	absolute, err := filepath.Abs(file)
	if err != nil {
		return rfc2136.Key{}, nil, err
	}
	return rfc2136.ReadKeyFile(os.DirFS("/"), absolute, name)
}

func tsigKeyFromEnv(env func(string) string, s tsigKeySource) (rfc2136.Key, []string, error) {
	value := env(s.env)
	if value == "" {
		return rfc2136.Key{}, nil, fmt.Errorf("environment variable %s is not set", s.env)
	}
	key, err := rfc2136.ParseKeyValue(value, s.name, s.algorithm)
	if err != nil {
		return rfc2136.Key{}, nil, fmt.Errorf("environment variable %s: %w", s.env, err)
	}
	return key, key.Warnings(), nil
}

// NewZoneWriter returns a writer that keeps the targets' DNS zones up to date.
func (f *RecordSource) NewZoneWriter(targets []sync.Target, elector sync.Elector, o dns.Options) (*sync.Writer, error) {
	return sync.New(sync.Config{
		Source: f, Targets: targets, Elector: elector, Options: o, Now: f.Zone.Now, Random: rand.Float64,
		Log: f.Zone.Log,
	})
}
