// Package cockroach simulates the cockroach CLI commands that an orchestrator runs in a pod: init, sql, version, and node status, ls,
// decommission, recommission and drain. Output and exit codes follow CockroachDB (pkg/cli, pkg/cli/clierrorplus). Unsupported commands
// fail with an error that says so. Start with [Client.Run].
package cockroach

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"quorate.dev/quorate/cmd/sandbox/internal/database"
)

// CommandResult is the output and exit code of a command.
type CommandResult struct {
	Stdout   string
	Stderr   string
	ExitCode int
}

// Client runs commands in one pod.
type Client struct {
	Simulation   *database.Simulation
	PodUID       string // the pod that localhost refers to
	Now          time.Time
	NewClusterID func() string // generates the cluster ID for `cockroach init`
	Changed      bool          // set if a command modified the simulation
	// DNSUnavailable means that the pod cannot reach any DNS server.
	DNSUnavailable bool
	// Handshake authenticates a connection to a node at the given host name. If it is nil, no certificates exist.
	Handshake func(credentials Credentials, host string, to *database.Member) error

	stderrPrefix string // printed before the command's error
}

// Credentials identify the client of a connection.
type Credentials struct {
	CertsDir string // empty for an insecure connection
	User     string
}

// commandFlags holds the flags of all commands. Each command registers only the flags that it supports.
type commandFlags struct {
	host, port, url, certsDir, format, user, db, wait string
	insecure, ranges, stats, decommission, all        bool
	execute                                           []string

	checks, clusterName          string
	dryRun, skipClusterNameCheck bool
}

// Run executes `cockroach ARGS…`.
func (c *Client) Run(args []string) CommandResult {
	command, rest := "", args
	if len(args) > 0 {
		command, rest = args[0], args[1:]
	}
	if command == "node" && len(rest) > 0 {
		command, rest = "node "+rest[0], rest[1:]
	}
	var run func(commandFlags, []string) (string, error)
	switch command {
	case "init":
		run = c.runInit
	case "sql":
		run = c.runSQL
	case "node status":
		run = c.runNodeStatus
	case "node ls":
		run = c.runNodeList
	case "node decommission":
		run = c.runNodeDecommission
	case "node recommission":
		run = c.runNodeRecommission
	case "node drain":
		run = c.runNodeDrain
	case "version":
		run = c.runVersion
	default:
		return errorResult(args, fmt.Errorf("the sandbox's simulated database does not support the command %q", strings.Join(args, " ")))
	}
	parsed, positional, err := parseCommandFlags(command, rest)
	if err != nil {
		return errorResult(args, err)
	}
	out, err := run(parsed, positional)
	if err != nil {
		result := errorResult(args, err)
		result.Stdout, result.Stderr, c.stderrPrefix = out, c.stderrPrefix+result.Stderr, ""
		return result
	}
	return CommandResult{Stdout: out}
}

// errorResult formats an error as the real CLI does.
func errorResult(args []string, err error) CommandResult {
	command := ""
	for _, arg := range args {
		if strings.HasPrefix(arg, "-") {
			break
		}
		command = strings.TrimSpace(command + " " + arg)
	}
	if after, ok := strings.CutPrefix(command, "node "); ok {
		command = "node " + strings.Fields(after)[0]
	} else if fields := strings.Fields(command); len(fields) > 0 {
		command = fields[0]
	}
	return CommandResult{Stderr: fmt.Sprintf("ERROR: %v\nFailed running %q\n", err, command), ExitCode: 1}
}

func parseCommandFlags(command string, args []string) (commandFlags, []string, error) {
	var o commandFlags
	flags := pflag.NewFlagSet(command, pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&o.host, "host", "", "")
	flags.StringVarP(&o.port, "port", "p", "", "")
	flags.StringVar(&o.url, "url", "", "")
	flags.StringVar(&o.certsDir, "certs-dir", "", "")
	flags.StringVarP(&o.user, "user", "u", "root", "")
	flags.BoolVar(&o.insecure, "insecure", false, "")
	flags.String("logtostderr", "", "")
	flags.Lookup("logtostderr").NoOptDefVal = "INFO"
	if command != "init" && command != "version" {
		flags.StringVar(&o.format, "format", "tsv", "")
	}
	if slices.Contains([]string{"init", "node decommission", "node recommission", "node drain"}, command) {
		flags.StringVar(&o.clusterName, "cluster-name", "", "")
		flags.BoolVar(&o.skipClusterNameCheck, "disable-cluster-name-verification", false, "")
	}
	switch command {
	case "sql":
		flags.StringArrayVarP(&o.execute, "execute", "e", nil, "")
		flags.StringVarP(&o.db, "database", "d", "", "")
		flags.StringArray("set", nil, "")
	case "node decommission":
		flags.StringVar(&o.wait, "wait", "all", "")
		flags.StringVar(&o.checks, "checks", "enabled", "")
		flags.BoolVar(&o.dryRun, "dry-run", false, "")
	case "node status", "node ls":
		flags.Duration("timeout", 0, "")
		flags.BoolVar(&o.ranges, "ranges", false, "")
		flags.BoolVar(&o.stats, "stats", false, "")
		flags.BoolVar(&o.decommission, "decommission", false, "")
		flags.BoolVar(&o.all, "all", false, "")
	}
	if err := flags.Parse(args); err != nil {
		return o, nil, err
	}
	return o, flags.Args(), o.applyURLFlag()
}

// applyURLFlag reads the host, database and TLS settings from --url, if it is set.
func (o *commandFlags) applyURLFlag() error {
	if o.url == "" {
		return nil
	}
	parsed, err := url.Parse(o.url)
	if err != nil {
		return fmt.Errorf("invalid argument %q for \"--url\" flag: %w", o.url, err)
	}
	o.host, o.db = parsed.Host, cmp.Or(o.db, strings.TrimPrefix(parsed.Path, "/"))
	o.insecure = o.insecure || parsed.Query().Get("sslmode") == "disable"
	if certificate := parsed.Query().Get("sslcert"); certificate != "" {
		o.certsDir = path.Dir(certificate)
	}
	return nil
}

// dial connects to the command's target node, including the TLS handshake.
func (c *Client) dial(o commandFlags) (*database.Database, *database.Member, database.DialResult, error) {
	d, m, dialResult, err := c.resolveTargetNode(o)
	if err != nil || c.Handshake == nil {
		return d, m, dialResult, err
	}
	credentials := Credentials{o.certsDir, o.user}
	if o.insecure {
		credentials.CertsDir = ""
	}
	host, _ := targetHostPort(o)
	if err := c.Handshake(credentials, host, m); err != nil {
		return nil, nil, 0, fmt.Errorf("cannot dial server: %w", err)
	}
	return d, m, dialResult, nil
}

func (c *Client) resolveTargetNode(o commandFlags) (*database.Database, *database.Member, database.DialResult, error) {
	if !o.insecure && (o.certsDir == "" || c.Handshake == nil) {
		return nil, nil, 0, errors.New("problem using security settings: no certificates found; does certs dir exist?")
	}
	host, port := targetHostPort(o)
	if host == "" || host == "localhost" || host == "127.0.0.1" || host == "::1" {
		d, m, dialResult := c.Simulation.DialPod(c.PodUID, c.Now)
		return d, m, dialResult, dialError(dialResult, "localhost", port, "127.0.0.1")
	}
	if _, err := netip.ParseAddr(host); err != nil && c.DNSUnavailable {
		return nil, nil, 0, cannotDialError(fmt.Sprintf("dial tcp: lookup %s: i/o timeout", host))
	}
	d, m, dialResult := c.Simulation.Dial(c.Simulation.ResolveAdvertisedHost(host, c.PodUID), c.PodUID, c.Now)
	ip := host
	if m != nil {
		ip = m.IP
	}
	return d, m, dialResult, dialError(dialResult, host, port, ip)
}

// targetHostPort combines --host HOST[:PORT] and --port.
func targetHostPort(o commandFlags) (host, port string) {
	host, port = o.host, "26257"
	if o.port != "" {
		port = o.port
	}
	if strings.Count(host, ":") == 1 {
		host, port, _ = strings.Cut(host, ":")
	}
	return host, port
}

// dialError returns the real CLI's error for a failed connection, or nil if it succeeded.
func dialError(dialResult database.DialResult, host, port, ip string) error {
	switch dialResult {
	case database.NoSuchHost:
		return cannotDialError(fmt.Sprintf("dial tcp: lookup %s: no such host", host))
	case database.ConnectionRefused:
		return cannotDialError(fmt.Sprintf("dial tcp %s:%s: connect: connection refused", ip, port))
	case database.Unreachable:
		return cannotDialError(fmt.Sprintf("dial tcp %s:%s: i/o timeout", ip, port))
	default:
		return nil
	}
}

func cannotDialError(cause string) error {
	return fmt.Errorf("cannot dial server.\nIs the server running?\n"+
		"If the server is running, check --host client-side and --advertise server-side.\n\n%s", cause)
}

// dialSQL is like dial, but fails unless the node serves SQL.
func (c *Client) dialSQL(o commandFlags) (*database.Database, *database.Member, error) {
	d, m, dialResult, err := c.dial(o)
	switch {
	case err != nil:
		return nil, nil, err
	case dialResult == database.NotJoined:
		host, port := targetHostPort(o)
		return nil, nil, cannotDialError(fmt.Sprintf("failed to connect to `user=%s database=`: %s:%s (%s): failed to receive message: "+
			"timeout: context deadline exceeded", o.user, m.IP, port, host))
	case dialResult == database.NoQuorum:
		return nil, nil, errors.New("query execution canceled due to statement timeout\nSQLSTATE: 57014")
	}
	return d, m, nil
}

// runInit implements `cockroach init`.
func (c *Client) runInit(o commandFlags, _ []string) (string, error) {
	_, m, _, err := c.dial(o)
	if err == nil {
		err = o.verifyClusterName(m)
	}
	if err != nil {
		return "", err
	}
	err = c.Simulation.InitCluster(m.PodUID, c.Now, c.NewClusterID)
	c.Changed = true
	if err != nil {
		return "", err
	}
	return "Cluster successfully initialized\n", nil
}

// runVersion implements `cockroach version`.
func (c *Client) runVersion(commandFlags, []string) (string, error) {
	_, m, _ := c.Simulation.DialPod(c.PodUID, c.Now)
	if m == nil {
		return "", errors.New("no node runs in this pod")
	}
	return "Build Tag:        " + m.Build + "\nBuild Type:       simulated\n", nil
}
