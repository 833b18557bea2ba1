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

// Result is the output and exit code of a command.
type Result struct {
	Stdout string
	Stderr string
	Code   int
}

// Client runs commands in one pod.
type Client struct {
	World   *database.World
	PodUID  string // the pod that localhost refers to
	Now     time.Time
	NewID   func() string // generates the cluster ID for `cockroach init`
	Changed bool          // set if a command modified the simulation
	// Nameless means that the pod cannot reach any DNS server.
	Nameless bool
	// Meet authenticates a connection to a node at the given host name. If it is nil, no certificates exist.
	Meet func(with Credentials, host string, to *database.Member) error

	remarks string // printed before the command's error
}

// Credentials identify the client of a connection.
type Credentials struct {
	Dir  string // empty for an insecure connection
	User string
}

// options holds the flags of all commands. Each command registers only the flags that it supports.
type options struct {
	host, port, url, certs, format, user, db, wait string
	insecure, ranges, stats, decom, all            bool
	execute                                        []string

	checks, clusterName    string
	dryRun, anyClusterName bool
}

// Run executes `cockroach ARGS…`.
func (c *Client) Run(args []string) Result {
	command, rest := "", args
	if len(args) > 0 {
		command, rest = args[0], args[1:]
	}
	if command == "node" && len(rest) > 0 {
		command, rest = "node "+rest[0], rest[1:]
	}
	var run func(options, []string) (string, error)
	switch command {
	case "init":
		run = c.init
	case "sql":
		run = c.sql
	case "node status":
		run = c.nodeStatus
	case "node ls":
		run = c.nodeList
	case "node decommission":
		run = c.decommission
	case "node recommission":
		run = c.recommission
	case "node drain":
		run = c.drain
	case "version":
		run = c.version
	default:
		return failed(args, fmt.Errorf("the sandbox's simulated database does not support the command %q", strings.Join(args, " ")))
	}
	parsed, positional, err := parse(command, rest)
	if err != nil {
		return failed(args, err)
	}
	out, err := run(parsed, positional)
	if err != nil {
		result := failed(args, err)
		result.Stdout, result.Stderr, c.remarks = out, c.remarks+result.Stderr, ""
		return result
	}
	return Result{Stdout: out}
}

// failed formats an error as the real CLI does.
func failed(args []string, err error) Result {
	word := ""
	for _, arg := range args {
		if strings.HasPrefix(arg, "-") {
			break
		}
		word = strings.TrimSpace(word + " " + arg)
	}
	if after, ok := strings.CutPrefix(word, "node "); ok {
		word = "node " + strings.Fields(after)[0]
	} else if fields := strings.Fields(word); len(fields) > 0 {
		word = fields[0]
	}
	return Result{Stderr: fmt.Sprintf("ERROR: %v\nFailed running %q\n", err, word), Code: 1}
}

func parse(command string, args []string) (options, []string, error) {
	var o options
	flags := pflag.NewFlagSet(command, pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&o.host, "host", "", "")
	flags.StringVarP(&o.port, "port", "p", "", "")
	flags.StringVar(&o.url, "url", "", "")
	flags.StringVar(&o.certs, "certs-dir", "", "")
	flags.StringVarP(&o.user, "user", "u", "root", "")
	flags.BoolVar(&o.insecure, "insecure", false, "")
	flags.String("logtostderr", "", "")
	flags.Lookup("logtostderr").NoOptDefVal = "INFO"
	if command != "init" && command != "version" {
		flags.StringVar(&o.format, "format", "tsv", "")
	}
	if slices.Contains([]string{"init", "node decommission", "node recommission", "node drain"}, command) {
		flags.StringVar(&o.clusterName, "cluster-name", "", "")
		flags.BoolVar(&o.anyClusterName, "disable-cluster-name-verification", false, "")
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
		flags.BoolVar(&o.decom, "decommission", false, "")
		flags.BoolVar(&o.all, "all", false, "")
	}
	if err := flags.Parse(args); err != nil {
		return o, nil, err
	}
	return o, flags.Args(), o.readURL()
}

// readURL reads the host, database and TLS settings from --url, if it is set.
func (o *options) readURL() error {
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
		o.certs = path.Dir(certificate)
	}
	return nil
}

// dial connects to the command's target node, including the TLS handshake.
func (c *Client) dial(o options) (*database.Database, *database.Member, database.Reach, error) {
	d, m, reach, err := c.find(o)
	if err != nil || c.Meet == nil {
		return d, m, reach, err
	}
	with := Credentials{o.certs, o.user}
	if o.insecure {
		with.Dir = ""
	}
	host, _ := splitHost(o)
	if err := c.Meet(with, host, m); err != nil {
		return nil, nil, 0, fmt.Errorf("cannot dial server: %w", err)
	}
	return d, m, reach, nil
}

func (c *Client) find(o options) (*database.Database, *database.Member, database.Reach, error) {
	if !o.insecure && (o.certs == "" || c.Meet == nil) {
		return nil, nil, 0, errors.New("problem using security settings: no certificates found; does certs dir exist?")
	}
	host, port := splitHost(o)
	if host == "" || host == "localhost" || host == "127.0.0.1" || host == "::1" {
		d, m, reach := c.World.DialPod(c.PodUID, c.Now)
		return d, m, reach, dialError(reach, "localhost", port, "127.0.0.1")
	}
	if _, err := netip.ParseAddr(host); err != nil && c.Nameless {
		return nil, nil, 0, cannotDial(fmt.Sprintf("dial tcp: lookup %s: i/o timeout", host))
	}
	d, m, reach := c.World.Dial(c.World.Advertised(host, c.PodUID), c.PodUID, c.Now)
	ip := host
	if m != nil {
		ip = m.IP
	}
	return d, m, reach, dialError(reach, host, port, ip)
}

// splitHost combines --host HOST[:PORT] and --port.
func splitHost(o options) (host, port string) {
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
func dialError(reach database.Reach, host, port, ip string) error {
	switch reach {
	case database.NoSuchHost:
		return cannotDial(fmt.Sprintf("dial tcp: lookup %s: no such host", host))
	case database.Refused:
		return cannotDial(fmt.Sprintf("dial tcp %s:%s: connect: connection refused", ip, port))
	case database.Silent:
		return cannotDial(fmt.Sprintf("dial tcp %s:%s: i/o timeout", ip, port))
	default:
		return nil
	}
}

func cannotDial(cause string) error {
	return fmt.Errorf("cannot dial server.\nIs the server running?\n"+
		"If the server is running, check --host client-side and --advertise server-side.\n\n%s", cause)
}

// dialSQL is like dial, but fails unless the node serves SQL.
func (c *Client) dialSQL(o options) (*database.Database, *database.Member, error) {
	d, m, reach, err := c.dial(o)
	switch {
	case err != nil:
		return nil, nil, err
	case reach == database.Waiting:
		host, port := splitHost(o)
		return nil, nil, cannotDial(fmt.Sprintf("failed to connect to `user=%s database=`: %s:%s (%s): failed to receive message: "+
			"timeout: context deadline exceeded", o.user, m.IP, port, host))
	case reach == database.NoQuorum:
		return nil, nil, errors.New("query execution canceled due to statement timeout\nSQLSTATE: 57014")
	}
	return d, m, nil
}

// init implements `cockroach init`.
func (c *Client) init(o options, _ []string) (string, error) {
	_, m, _, err := c.dial(o)
	if err == nil {
		err = o.verifyClusterName(m)
	}
	if err != nil {
		return "", err
	}
	err = c.World.Init(m.PodUID, c.Now, c.NewID)
	c.Changed = true
	if err != nil {
		return "", err
	}
	return "Cluster successfully initialized\n", nil
}

// version implements `cockroach version`.
func (c *Client) version(options, []string) (string, error) {
	_, m, _ := c.World.DialPod(c.PodUID, c.Now)
	if m == nil {
		return "", errors.New("no node runs in this pod")
	}
	return "Build Tag:        " + m.Build + "\nBuild Type:       simulated\n", nil
}
