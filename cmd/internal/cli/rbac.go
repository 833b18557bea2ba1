package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/regions"
)

// rbacOptions are the flags of quorate rbac.
type rbacOptions struct{ mode, cluster, user, group, account string }

// rbacCmd is one call of `quorate rbac`.
type rbacCmd struct{ *app }

func rbacCommand(a *app) *cobra.Command {
	c := rbacCmd{a}
	var o rbacOptions
	cmd := &cobra.Command{
		Use:   "rbac",
		Short: "Print the RBAC objects with the least rights for one use of quorate",
		Long: "rbac prints, for each cluster, a Role and a RoleBinding in the deployment's namespace, and a ClusterRole and a\n" +
			"ClusterRoleBinding for the few rights outside of it. The rights follow from the topology and the overlays; a comment\n" +
			"says what each rule is for. No cluster is contacted. The namespace must exist before you apply the Role.\n" +
			"\n" +
			"Modes: read-only (status; plan --read-only), plan (with server-side dry runs, which the API server\n" +
			"authorizes like writes), apply, drill, destroy, destroy-data (destroy --delete-data), preflight, probe (preflight\n" +
			"with checks from inside pods), dns-serve (dns serve outside the clusters; dns records, plan and apply), dns-sync,\n" +
			"dns-verify, dns-stub (dns stub, which writes to the DNS in kube-system), sql.\n" +
			"\n" +
			"Mode volumes comes in addition to apply or destroy-data: it lets a run keep the disks that replicas give up, and\n" +
			"delete them. It may change every PersistentVolume of the cluster, so no other mode has these rights.\n" +
			"\n" +
			"Mode resize comes in addition to apply: it lets a run enlarge volumes, and make the StatefulSets anew around their\n" +
			"pods, which a new size or class of storage takes.",
		Example: "  quorate rbac --mode apply --cluster use1 --user jane | kubectl --context use1 apply -f -\n" +
			"  quorate rbac --mode read-only --group watchers\n" +
			"  quorate rbac --mode apply --service-account ci:deployer --cluster use1",
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.rbac(cmd.Context(), o) },
	}
	flags := cmd.Flags()
	flags.StringVar(&o.mode, "mode", string(access.Apply), "what the user, group or ServiceAccount will do: "+modeNames())
	flags.StringVar(&o.cluster, "cluster", "", "print only the objects of this `cluster` (default: all)")
	flags.StringVar(&o.user, "user", "", "who gets the rights: the `name` of a user, as the clusters know it")
	flags.StringVar(&o.group, "group", "", "who gets the rights: the `name` of a group")
	flags.StringVar(&o.account, "service-account", "", "who gets the rights: a ServiceAccount, as `namespace:name`")
	cmd.MarkFlagsMutuallyExclusive("user", "group", "service-account")
	return cmd
}

func modeNames() string {
	var names []string
	for _, m := range access.Modes() {
		names = append(names, string(m))
	}
	return strings.Join(names, ", ")
}

func (a rbacCmd) rbac(ctx context.Context, o rbacOptions) error {
	mode := access.Mode(o.mode)
	if !slices.Contains(access.Modes(), mode) {
		return failure.Invalid(fmt.Errorf("--mode %q is not known; the modes are: %s", o.mode, modeNames()))
	}
	subject, err := o.subject()
	if err != nil {
		return failure.Invalid(err)
	}
	if a.json() {
		return failure.Invalid(errors.New("rbac prints YAML: remove --output json"))
	}
	d, err := a.session.Load(ctx)
	if err != nil {
		return err
	}
	clusters := d.Topology.OrderedClusters()
	if o.cluster != "" {
		clusters = slices.DeleteFunc(slices.Clone(clusters), func(c regions.Cluster) bool { return c.Name != o.cluster })
		if len(clusters) == 0 {
			return failure.Invalid(noSuchCluster("--cluster", o.cluster, d))
		}
	}
	var out bytes.Buffer
	for i, c := range clusters {
		if i > 0 {
			out.WriteString("---\n")
		}
		site := d.Site(c)
		fmt.Fprintf(&out, "# cluster %s\n%s", c.Name, access.Manifest(mode, site, access.Needs(mode, site), subject))
	}
	if _, err := a.files.Write(out.Bytes()); err != nil {
		return fmt.Errorf("print the rights: %w", err)
	}
	return nil
}

func (o rbacOptions) subject() (access.Subject, error) {
	switch {
	case o.user != "":
		return access.Subject{Kind: "User", Name: o.user}, nil
	case o.group != "":
		return access.Subject{Kind: "Group", Name: o.group}, nil
	case o.account != "":
		namespace, name, ok := strings.Cut(o.account, ":")
		if !ok || namespace == "" || name == "" {
			return access.Subject{}, fmt.Errorf("--service-account %q is not of the form namespace:name", o.account)
		}
		return access.Subject{Kind: "ServiceAccount", Name: name, Namespace: namespace}, nil
	}
	return access.Subject{}, errors.New("it is not said who gets the rights: pass --user, --group or --service-account")
}
