package nameservers

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/rfc2136"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/regions"
)

// keySource says where a TSIG key of the topology comes from.
type keySource struct {
	path, prefix               string // of the fields, such as spec.dns.publish[0].rfc2136 and the key of keyFile
	name, file, env, algorithm string
}

// WriterAttempts is how often a long-running writer sends a message with which the server fails. It comes back to that
// message by itself, and while it is busy with one that cannot be written, the names of pods that move have to wait.
const WriterAttempts = 3

// Targets returns the primaries into which the topology has names written, with their keys. Each message is sent so many
// times (0: as rfc2136 has it). Nothing is asked yet. All problems with keys are reported together.
func (z Zone) Targets(env func(string) string, attempts int) ([]sync.Target, error) {
	var out []sync.Target
	var problems *multierror.Error
	for i, p := range z.Topology.Spec.DNS.Publish {
		if p.RFC2136 == nil {
			continue
		}
		target, err := z.target(env, fmt.Sprintf("spec.dns.publish[%d].rfc2136", i), *p.RFC2136, attempts)
		problems = multierror.Append(problems, err)
		out = append(out, target)
	}
	return out, problems.ErrorOrNil()
}

func (z Zone) target(env func(string) string, path string, p regions.RFC2136Publisher, attempts int) (sync.Target, error) {
	open := func() (dns.Provider, []string, error) { return z.publisher(env, path, p, attempts) }
	publisher, err := newRekeyed(open, z.renewable(p.KeyFile, p.TransferKeyFile), z.Log)
	if err != nil {
		return sync.Target{}, err
	}
	return sync.Target{Server: p.Server, Zone: p.Zone, Reverse: p.ReverseZones, Provider: publisher}, nil
}

// renewable tells whether key files can be read again: a pipe, which a shell makes of a command, can be read once.
func (z Zone) renewable(files ...string) bool {
	for _, file := range files {
		if file == "" {
			continue
		}
		if info, err := os.Stat(z.beside(file)); err != nil || !info.Mode().IsRegular() {
			return false
		}
	}
	return true
}

// beside returns the path of a file that the topology names: relative paths begin at the topology's directory.
func (z Zone) beside(file string) string {
	if filepath.IsAbs(file) {
		return file
	}
	return filepath.Join(filepath.Dir(z.File), file)
}

// publisher returns a publisher for a server, with the keys as they are now, and what is weak about them.
func (z Zone) publisher(
	env func(string) string, path string, p regions.RFC2136Publisher, attempts int,
) (dns.Provider, []string, error) {
	key, warnings, err := z.key(env, keySource{path, "key", p.KeyName, p.KeyFile, p.KeyEnv, p.Algorithm})
	if err != nil {
		return nil, nil, err
	}
	transfer := key
	if p.TransferKeyName != "" {
		var more []string
		if transfer, more, err = z.key(env, keySource{
			path, "transferKey", p.TransferKeyName, p.TransferKeyFile, p.TransferKeyEnv, p.Algorithm,
		}); err != nil {
			return nil, nil, err
		}
		warnings = append(warnings, more...)
	}
	opened, err := rfc2136.Open(rfc2136.Config{
		Server: p.Server, Key: key, Transfer: transfer, Blind: p.Transfer == "query", Attempts: attempts, Now: z.Now, Log: z.Log,
	})
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	return opened, warnings, nil
}

// key reads a TSIG key, and returns what is weak about it. No error shows the key.
func (z Zone) key(env func(string) string, s keySource) (rfc2136.Key, []string, error) {
	var key rfc2136.Key
	var warnings []string
	var err error
	at := s.path + "." + s.prefix
	if s.file != "" {
		at += "File"
		file := z.beside(s.file)
		key, warnings, err = ReadKeyFile(file, s.name)
		if err != nil {
			err = fmt.Errorf("%s: %w", file, err)
		}
	} else {
		at += "Env"
		key, warnings, err = keyOfEnvironment(env, s)
	}
	if err == nil && s.algorithm != "" && key.Algorithm != s.algorithm {
		err = fmt.Errorf("the TSIG key uses algorithm %s, but the topology specifies %s. Use the same algorithm in both", key.Algorithm,
			s.algorithm)
	}
	if err != nil {
		return rfc2136.Key{}, nil, fmt.Errorf("%s: %w", at, err)
	}
	for i := range warnings {
		warnings[i] = at + ": " + warnings[i]
	}
	return key, warnings, nil
}

// ReadKeyFile reads a file of this machine, and what it includes from anywhere on it.
func ReadKeyFile(file, name string) (rfc2136.Key, []string, error) {
	absolute, err := filepath.Abs(file)
	if err != nil {
		return rfc2136.Key{}, nil, err
	}
	return rfc2136.ReadKeyFile(os.DirFS("/"), absolute, name)
}

func keyOfEnvironment(env func(string) string, s keySource) (rfc2136.Key, []string, error) {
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

// Writer returns a writer that keeps the zones of the targets up to date.
func (f *Followed) Writer(targets []sync.Target, elector sync.Elector, o dns.Options) (*sync.Writer, error) {
	return sync.New(sync.Config{
		Source: f, Targets: targets, Elector: elector, Options: o, Now: f.Zone.Now, Random: rand.Float64,
		Log: f.Zone.Log,
	})
}
