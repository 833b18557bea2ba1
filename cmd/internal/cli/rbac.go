package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/regions"
)

type rbacOptions struct {
	mode, cluster                  string
	users, groups, serviceAccounts []string
}

type rbacCmd struct{ *app }

func rbacCommand(a *app) *cobra.Command {
	c := rbacCmd{a}
	var o rbacOptions
	cmd := &cobra.Command{
		Use:   "rbac",
		Short: "Print least-privilege RBAC manifests for running quorate",
		Long: "Print the least-privilege RBAC manifests for one way of using quorate. No cluster is contacted.\n\n" +
			"For each cluster, the output has a Role and RoleBinding in the deployment's namespace, and a ClusterRole and " +
			"ClusterRoleBinding for the few permissions outside it. The rules are derived from the topology and its overlays, and a " +
			"comment explains each rule. Create the namespaces before you apply the Roles: the deployment's, and quorate-DEPLOYMENT-ca " +
			"if quorate issues the certificates. Each subject has its own binding, which you delete to revoke its access." +
			"\n\n--mode selects the commands to allow:\n" +
			"\n    read-only     status, plan --read-only\n    plan          plan (server-side dry runs need write permissions)\n" +
			"    apply         apply\n    drill         drill\n    destroy       destroy\n    destroy-data  destroy --delete-data\n" +
			"    preflight     preflight\n    probe         preflight with network tests from pods\n" +
			"    dns-serve     dns serve outside the clusters; dns records, plan, apply\n    dns-sync      dns sync\n" +
			"    dns-verify    dns verify\n    dns-stub      dns stub (writes the DNS configuration in kube-system)\n" +
			"    sql           sql\n    init          init (needs no topology; the same for every cluster)\n" +
			"    monitor       monitor, without its database queries (no Secrets or exec)\n" +
			"    monitor-exec  the database queries of monitor, in addition to that mode\n" +
			"    logs          logs, and the log lines of failed runs and bundles\n" +
			"    backup        backup create\n    backup-verify backup verify (cluster-wide, because it creates a namespace)\n" +
			"    restore-drill drill run restore (cluster-wide, like backup-verify)\n" +
			"    restore-drill-in-namespace\n                  drill run restore --in-deployment-namespace\n" +
			"    profile-test  profile test (cluster-wide, including all Secrets)\n" +
			"    schedules     prints the schedules' namespaces and cluster-scoped objects,\n" +
			"                  for an administrator to apply before the other modes\n" +
			"    restore       backup restore, recover (includes the modes apply and volumes)\n\n" +
			"Grant the mode volumes in addition to apply or destroy-data, to retain and delete the PVs of " +
			"removed replicas. It allows changing every PersistentVolume in the cluster, so only restore, backup-verify, profile-test " +
			"and the restore drills also allow that.\n\n" +
			"Grant the mode resize in addition to apply, to change the storage size or StorageClass. It allows expanding PVCs and " +
			"recreating StatefulSets without deleting their pods.",
		Example: "  quorate rbac --mode read-only --group watchers\n  quorate rbac --mode apply --service-account ci:deployer --cluster " +
			"use1\n  quorate rbac --mode apply --cluster use1 --user jane \\\n    | kubectl --context use1 apply -f -",
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.printRBACManifests(cmd.Context(), o) },
	}
	flags := cmd.Flags()
	flags.StringVar(&o.mode, "mode", string(access.Apply), "operation to grant permissions for: "+rbacModeNames())
	flags.StringVar(&o.cluster, "cluster", "", "print only the manifests for this `cluster` (default: all)")
	flags.StringArrayVar(&o.users, "user", nil, "`name` of a Kubernetes user to grant the permissions to (repeatable)")
	flags.StringArrayVar(&o.groups, "group", nil, "`name` of a group to grant the permissions to (repeatable)")
	flags.StringArrayVar(&o.serviceAccounts, "service-account", nil,
		"ServiceAccount to grant the permissions to, as `namespace:name` (repeatable)")
	cmd.MarkFlagsMutuallyExclusive("user", "group", "service-account")
	return cmd
}

func rbacModeNames() string {
	names := lists.Map(access.Modes(), func(m access.Mode) string { return string(m) })
	return strings.Join(names, ", ")
}

func (a rbacCmd) printRBACManifests(ctx context.Context, o rbacOptions) error {
	mode := access.Mode(o.mode)
	if !slices.Contains(access.Modes(), mode) {
		return failure.InvalidInput(fmt.Errorf("unknown --mode %q; valid modes: %s", o.mode, rbacModeNames()))
	}
	subjects, err := o.parseSubjects()
	if mode == access.Schedules && len(subjects) > 0 {
		return failure.InvalidInput(errors.New("--mode schedules grants nothing to a user: remove --user, --group or --service-account"))
	} else if mode != access.Schedules && err != nil {
		return failure.InvalidInput(err)
	}
	if a.wantsJSON() {
		return failure.InvalidInput(errors.New("rbac prints only YAML: remove --output json"))
	}
	render := func(target access.TargetCluster) string {
		if mode == access.Schedules {
			return access.AdministratorManifest(target)
		}
		return access.ManifestForSubjects(mode, target, access.Requirements(mode, target), subjects)
	}
	if mode == access.Init {
		_, err := fmt.Fprint(a.dataOut, render(access.TargetCluster{}))
		return err
	}
	d, err := a.session.LoadOverlay(ctx, o.cluster)
	if err != nil {
		return err
	}
	clusters := d.Topology.OrderedClusters()
	if o.cluster != "" {
		clusters = slices.DeleteFunc(slices.Clone(clusters), func(c regions.Cluster) bool { return c.Name != o.cluster })
		if len(clusters) == 0 {
			return failure.InvalidInput(unknownClusterError("--cluster", o.cluster, d))
		}
	}
	var out bytes.Buffer
	for i, c := range clusters {
		if i > 0 {
			out.WriteString("---\n")
		}
		fmt.Fprintf(&out, "# cluster %s\n%s", c.Name, render(d.PermissionContext(c)))
	}
	if _, err := a.dataOut.Write(out.Bytes()); err != nil {
		return fmt.Errorf("cannot print the RBAC manifests: %w", err)
	}
	return nil
}

func (o rbacOptions) parseSubjects() ([]access.Subject, error) {
	var out []access.Subject
	for _, name := range o.users {
		out = append(out, access.Subject{Kind: "User", Name: name})
	}
	for _, name := range o.groups {
		out = append(out, access.Subject{Kind: "Group", Name: name})
	}
	for _, account := range o.serviceAccounts {
		namespace, name, _ := strings.Cut(account, ":")
		if namespace == "" || name == "" {
			return nil, fmt.Errorf("--service-account %q is invalid: expected namespace:name", account)
		}
		if len(validation.IsDNS1123Label(namespace))+len(validation.IsDNS1123Subdomain(name)) > 0 {
			return nil, fmt.Errorf("--service-account %q is invalid: expected namespace:name, in lower-case letters, digits and hyphens, "+
				"without the prefix \"system:serviceaccount:\"", account)
		}
		out = append(out, access.Subject{Kind: "ServiceAccount", Name: name, Namespace: namespace})
	}
	switch {
	case len(out) == 0:
		return nil, errors.New("no RBAC subject specified: pass --user, --group or --service-account")
	case slices.Contains(o.users, ""), slices.Contains(o.groups, ""):
		return nil, errors.New("--user and --group must not be empty")
	}
	return out, nil
}
