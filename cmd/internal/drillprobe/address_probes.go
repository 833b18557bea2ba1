package drillprobe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/extcommand"
	"quorate.dev/quorate/dns/query"
	"quorate.dev/quorate/internal/redact"
	"quorate.dev/quorate/planner/drill"
)

type probeFactory func(address string, u *url.URL) (drill.ProbeFunc, error)

// NewAddressProbe returns a probe that runs on this machine. The address determines what counts as success:
//   - http:// or https://: a status below 400
//   - tcp://host:port: an accepted connection
//   - dns://server/name: at least one address
//   - exec:command: exit code 0; secretEnvVars are removed from the command's environment
func NewAddressProbe(address string, rto time.Duration, secretEnvVars ...string) (Probe, error) {
	p := Probe{Name: redact.URLPasswords(address), Interval: addressProbeInterval(rto), Timeout: probeTimeout}
	if command, isCommand := strings.CutPrefix(address, "exec:"); isCommand {
		probe, err := newCommandProbe(command, secretEnvVars)
		p.Check = probe
		return p, err
	}
	u, err := url.Parse(address)
	if strings.Contains(address, "@") && (err != nil || u.Host == "") { // the parser's error quotes parts of the password
		return p, errors.New("a probe with credentials is not a valid URL: start it with a scheme, and percent-encode special characters")
	} else if err != nil {
		return p, fmt.Errorf("%q is not a valid URL: %w", address, err)
	}
	factories := map[string]probeFactory{"http": newHTTPProbe, "https": newHTTPProbe, "tcp": newTCPProbe, "dns": newDNSProbe}
	probe, known := factories[u.Scheme]
	if !known {
		return p, fmt.Errorf("%q has no supported scheme: a probe must start with exec:, pod:, http://, https://, tcp:// or dns://",
			address)
	}
	if u.User != nil {
		p.Name = redact.URLPasswords(u.Redacted())
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); u.Port() != "" && (err != nil || port == 0) {
		return p, fmt.Errorf("the port of %q must be between 1 and 65535", p.Name)
	}
	p.Check, err = probe(address, u)
	return p, err
}

func newHTTPProbe(address string, u *url.URL) (drill.ProbeFunc, error) {
	if u.Host == "" {
		return nil, fmt.Errorf("URL %q has no host", address)
	}
	return func(ctx context.Context, _ int) error { return probeHTTP(ctx, address) }, nil
}

// probeHTTP opens a new connection each time, because a reused one would hide that new connections fail.
func probeHTTP(ctx context.Context, address string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, Proxy: http.ProxyFromEnvironment}}
	response, err := client.Do(request)
	if err != nil {
		if failed, ok := errors.AsType[*url.Error](err); ok { // its message includes the URL, which may contain secrets
			err = failed.Err
		}
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode >= http.StatusBadRequest {
		return errors.New(response.Status)
	}
	return nil
}

func newTCPProbe(address string, u *url.URL) (drill.ProbeFunc, error) {
	if _, port, err := net.SplitHostPort(u.Host); err != nil || port == "" {
		return nil, fmt.Errorf("%q must have the form tcp://host:port", address)
	}
	return func(ctx context.Context, _ int) error {
		conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", u.Host)
		if err != nil {
			return err
		}
		return conn.Close()
	}, nil
}

// newDNSProbe queries the server in the URL or, if there is none, the system resolver.
func newDNSProbe(address string, u *url.URL) (drill.ProbeFunc, error) {
	name := strings.Trim(u.Path, "/")
	if name == "" {
		return nil, fmt.Errorf("%q must have the form dns://server/name, or dns:///name to use the system resolver", address)
	}
	if u.Host == "" {
		return func(ctx context.Context, _ int) error {
			_, err := net.DefaultResolver.LookupHost(ctx, name)
			return err
		}, nil
	}
	server := u.Host
	if u.Port() == "" {
		server = net.JoinHostPort(u.Hostname(), "53")
	}
	return func(ctx context.Context, _ int) error {
		answer, err := query.Client{}.LookupAddresses(ctx, server, name+".")
		if err == nil && len(answer.Addresses) == 0 {
			err = fmt.Errorf("the DNS response contains no address (%s)", answer.Rcode)
		}
		return err
	}, nil
}

// newCommandProbe runs a command without a shell.
func newCommandProbe(command string, secrets []string) (drill.ProbeFunc, error) {
	argv := strings.Fields(command)
	if len(argv) == 0 {
		return nil, errors.New("exec: must be followed by a command")
	}
	if _, err := exec.LookPath(argv[0]); err != nil {
		return nil, err
	}
	return func(ctx context.Context, _ int) error {
		cmd := extcommand.Command(ctx, "", secrets, argv...)
		var output extcommand.OutputTail
		cmd.Stdout, cmd.Stderr = &output, &output
		if err := cmd.Run(); err != nil {
			return errors.New(cmp.Or(strings.ToValidUTF8(extcommand.LastLine(string(output)), ""), err.Error()))
		}
		return nil
	}, nil
}
