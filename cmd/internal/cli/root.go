package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/spf13/viper"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions/load"
)

// app is the state of one invocation: the process, its settings and its session.
type app struct {
	// hasChangedClusters is set once a run of this command may have changed something.
	hasChangedClusters bool
	hasTopologyArg     bool // an argument has replaced -f
	*process
	settings    *viper.Viper
	showsAll    bool
	log         *slog.Logger
	session     *session.Session // nil until the settings are loaded
	planOptions plannerFlags
	sync        syncOptions
	dryRun      bool // for commands that build no plan
}

// newRootCommand builds the command tree.
func newRootCommand(p *process) *cobra.Command {
	a := &app{process: p, settings: viper.New()}
	return a.rootCommand()
}

func (a *app) rootCommand() *cobra.Command {
	p := a.process
	root := &cobra.Command{
		Use:   "quorate",
		Short: "Run one database across multiple Kubernetes clusters and regions",
		Long: "quorate runs one database across multiple Kubernetes clusters and regions.\n\n" +
			"You describe the deployment in a topology file. quorate installs it, and rolls out changes in an order that preserves " +
			"quorum. To upgrade the database, change spec.image in that file, then run `quorate plan` and `quorate apply`.",
		Example: "  # Install a database\n  quorate init\n  quorate plan\n  quorate apply\n  quorate status\n\n" +
			"  # Upgrade it, after changing spec.image in topology.yaml\n  quorate plan\n  quorate apply",
		SilenceUsage: true, SilenceErrors: true,
		Args: cobra.ArbitraryArgs, RunE: showHelpOrRejectUnknown,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error { return a.loadSettings(cmd) },
	}
	root.Version = Version // for --version
	root.SetVersionTemplate(versionLine())
	root.SetIn(p.in)
	root.SetOut(p.out)
	root.SetErr(p.err)
	a.setHelpFunc(root)
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if cmd.HasSubCommands() && cmd.Flags().NArg() > 0 {
			return unknownCommandError(cmd, cmd.Flags().Args()) // the flag belongs to an unknown command
		}
		advice := fmt.Sprintf("see `%s --help`", cmd.CommandPath())
		if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok && invalid.GetFlag().Value.Type() == "duration" {
			advice = load.DurationHint(invalid.GetValue())
			err = fmt.Errorf("--%s: %q is not a valid duration", invalid.GetFlag().Name, invalid.GetValue())
		}
		return failure.WithHint(failure.InvalidInput(err), advice)
	})
	flags := root.PersistentFlags()
	flags.StringP("file", "f", defaultTopologyFile, "topology `file`")
	flags.String("kubeconfig", "", "kubeconfig `file` (default: $KUBECONFIG, else ~/.kube/config)")
	flags.StringP("output", "o", "text", "output `format`: text or json")
	flags.Bool("no-color", false, "disable coloured output (or set NO_COLOR)")
	flags.Bool("show-all", false, "list every replica and step, instead of folding those that repeat")
	flags.String("log-level", "warn", "log `level` on standard error: debug, info, warn or error")
	flags.String("config", "", "YAML settings `file` with defaults for the global flags; QUORATE_* environment variables take precedence")
	flags.String("state-dir", "", "`directory` for run journals (default: $XDG_STATE_HOME/quorate, else ~/.local/state/quorate)")
	addAlsoReadFlag(flags)
	root.AddCommand(
		validateCommand(a), renderCommand(a), planCommand(a), applyCommand(a), statusCommand(a), dnsCommand(a),
		versionCommand(a), initCommand(a), scaleCommand(a), releaseCommand(a), finalizeCommand(a), adoptCommand(a), lockCommand(a),
		unlockCommand(a), pauseCommand(a), resumeCommand(a), approveCommand(a), restartCommand(a), replaceCommand(a),
		completionCommand(a), manCommand(), schemaCommand(a), rbacCommand(a), preflightCommand(a), probeCommand(a), rehearseCommand(a),
		certsCommand(a), historyCommand(a), rollbackCommand(a), drillCommand(a), regionCommand(a), destroyCommand(a), terraformCommand(a),
		sqlCommand(a), volumesCommand(a), profileCommand(a),
		backupCommand(a), recoverCommand(a), monitorCommand(a), switchoverCommand(a), logsCommand(a), supportBundleCommand(a),
		evictionWebhookCommand(a), jobCommand(a),
		explainCommand(a), importCommand(a), tokensCommand(a), passwordCommand(a),
	)
	root.CompletionOptions.DisableDefaultCmd = true // replaced by completionCommand, which has examples
	shadowOutputFlag(root)
	refuseRepeatedTargets(root)
	shellCompleter{a}.registerCompletions(root)
	return root
}

// loadSettings loads the settings and creates the logger and session. Flags take precedence over QUORATE_* variables, which take precedence
// over the settings file.
func (a *app) loadSettings(cmd *cobra.Command) error {
	if err := cmd.ValidateFlagGroups(); err != nil {
		return failure.WithHint(failure.InvalidInput(rewordExclusiveFlagsError(err)),
			fmt.Sprintf("pass only one of these flags; see `%s --help`", cmd.CommandPath()))
	}
	a.settings.SetEnvPrefix("QUORATE")
	a.settings.SetEnvKeyReplacer(strings.NewReplacer("-", "_"))
	a.settings.AutomaticEnv()
	if err := a.settings.BindPFlags(cmd.Flags()); err != nil {
		return fmt.Errorf("cannot bind the flags of %s: %w", cmd.Name(), err)
	}
	if err := a.checkSettings(); err != nil {
		return err
	}
	if err := cmp.Or(a.readSettingsFile(cmd.Root().PersistentFlags()), a.checkSettings()); err != nil {
		return err
	}
	a.showsAll = a.settings.GetBool("show-all")
	if out := a.settings.GetString("output"); out != "text" && out != "json" {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("invalid --output %q: must be text or json", out)),
			"pass --output text or --output json. If you did not pass --output, check QUORATE_OUTPUT and the settings file")
	}
	a.completeSuggestions(cmd)
	var level slog.Level
	if err := level.UnmarshalText([]byte(a.settings.GetString("log-level"))); err != nil {
		err := fmt.Errorf("invalid --log-level %q: must be debug, info, warn or error", a.settings.GetString("log-level"))
		return failure.WithHint(failure.InvalidInput(err), "pass a valid level to --log-level. If you did not pass --log-level, check "+
			"QUORATE_LOG_LEVEL and the settings file")
	}
	a.log = slog.New(a.newLogHandler(cmd, level))
	a.session = a.newSession(cmd.CommandPath())
	if a.errScreen != nil {
		a.session.Terminal = a.err
	}
	a.session.AlsoRead = a.extraReadableDirs(cmd.Flags())
	a.session.PlanOptions.AssumeSafe = assumedSafeChecks(cmd)
	a.session.PlanOptions.ExpectsOutage = expectsOutageForRepair(cmd)
	return a.beginReport(cmd)
}

func (a *app) newSession(command string) *session.Session {
	path := func(setting string) string { return expandHomeDir(a.settings.GetString(setting), a.env) }
	return &session.Session{
		File: path("file"), Kubeconfig: path("kubeconfig"), StateDir: path("state-dir"),
		Command: command, Version: Version, Narration: a.err, Log: a.log, Env: a.env, Now: a.now, Random: a.random,
		Interrupts:  a.interrupts,
		Notify:      session.NotifyConfig{Command: a.settings.GetString("notify-command"), URL: a.env(session.EnvNotifyURL)},
		PlanOptions: a.planOptions.plannerInput(), DryRun: a.dryRun, CheckTopology: a.checkScheduledDrills,
	}
}

const defaultTopologyFile = "topology.yaml"

func (a *app) readSettingsFile(known *pflag.FlagSet) error {
	path := expandHomeDir(a.settings.GetString("config"), a.env)
	if path == "" {
		return nil
	}
	file := viper.New()
	file.SetConfigType("yaml")
	invalid := func(err error, advice string) error {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("settings file %s: %w", path, err)), advice)
	}
	const fixHint = "fix the settings file, or select another with --config or QUORATE_CONFIG"
	data, err := os.ReadFile(path)
	if err != nil {
		if failed, ok := errors.AsType[*fs.PathError](err); ok {
			err = failed.Err // the message already has the path
		}
		return invalid(err, fixHint)
	}
	data = texts.Decode(data)
	if err := yamlnode.Check(data); err != nil {
		return invalid(err, fixHint)
	}
	if err := file.ReadConfig(bytes.NewReader(data)); err != nil {
		return invalid(explainYAMLError(err, data), fixHint)
	}
	for _, key := range file.AllKeys() {
		if known.Lookup(key) == nil || key == flagAlsoRead {
			return invalid(explainYAMLError(fmt.Errorf("unknown setting %q", key), data),
				"remove the setting from the settings file. That file accepts only the global flags listed by `quorate --help`, except "+
					"--also-read")
		}
	}
	warnInvisibleCharacter(a.err, path, data)
	return a.settings.MergeConfigMap(file.AllSettings())
}

func (a *app) wantsJSON() bool { return a.settings.GetString("output") == "json" }

// noArguments is like cobra.NoArgs, but exits with the code for invalid input.
func noArguments(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		err := fmt.Errorf("`%s` takes no arguments, but got %q", cmd.CommandPath(), strings.Join(args, " "))
		return failure.WithHint(failure.InvalidInput(err), fmt.Sprintf("remove the arguments, or see `%s --help`", cmd.CommandPath()))
	}
	return nil
}

// atMostOneArg rejects more than one argument as invalid input. what describes the expected argument.
func atMostOneArg(what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) > 1 {
			return failure.InvalidInput(fmt.Errorf("`%s` takes %s, but got %q", cmd.CommandPath(), what, strings.Join(args, " ")))
		}
		return nil
	}
}

// exactlyOneArg requires one non-empty argument. what describes it.
func exactlyOneArg(what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != 1 || args[0] == "" {
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("`%s` takes %s", cmd.CommandPath(), what)),
				fmt.Sprintf("see `%s --help`", cmd.CommandPath()))
		}
		return nil
	}
}

// newGroupCommand returns a command that only has subcommands.
func newGroupCommand(use, short string, children ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: cobra.ArbitraryArgs, RunE: showHelpOrRejectUnknown}
	cmd.AddCommand(children...)
	setGroupHelp(cmd)
	return cmd
}

// showHelpOrRejectUnknown is the action of a command that only has subcommands.
func showHelpOrRejectUnknown(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return cmd.Help()
	}
	return unknownCommandError(cmd, args)
}
