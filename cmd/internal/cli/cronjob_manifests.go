package cli

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"
	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// cronJobOptions holds the flags shared by the `schedule` commands.
type cronJobOptions struct {
	cron, timeZone, name, image, namespace string
	imageTopology                          string
	clusters                               []string
	anyNode                                bool
}

// scheduledCommand is the quorate command that a CronJob runs.
type scheduledCommand struct {
	name string // names the ConfigMap volume and its mount path
	args []any
	// files are keyed by their path in the volume. topologyPath is absolute.
	files        map[string][]byte
	topologyPath string
	// secretVariables are environment variables, and the keys of their values in the kubeconfig's Secret.
	secretVariables []string
	// placement has the pod's pull Secrets, tolerations and choice of nodes.
	placement corev1.PodSpec
	// openShift leaves the user and group to the namespace.
	openShift bool
	// publishesNoDNS is set if the command needs no TSIG key.
	publishesNoDNS bool
	// editPod, deadline and labels are optional.
	editPod  func(map[string]any) (map[string]any, error)
	deadline time.Duration
	labels   map[string]any
}

func (s *cronJobOptions) addFlags(cmd *cobra.Command, name, namespace string) {
	cmd.Flags().StringVar(&s.cron, "cron", "", "CronJob `schedule`, such as '0 9 * * 1' for Mondays at 09:00 (required)")
	cmd.Flags().StringVar(&s.timeZone, "time-zone", "", "time `zone` for --cron, such as Europe/Berlin (default: the "+
		"kube-controller-manager's, usually UTC)")
	cmd.Flags().StringVar(&s.name, "name", "", "`name` of the generated CronJob and ConfigMap; use a different name for each additional "+
		"schedule (default: "+name+")")
	cmd.Flags().StringVar(&s.image, "image", "", "quorate container `image` in your registry (required)")
	cmd.Flags().StringVar(&s.namespace, "namespace", namespace, "`namespace` of the CronJob")
	cmd.Flags().StringVar(&s.imageTopology, "topology-in-image", "", "absolute `path` of the topology file inside --image, for a topology "+
		"whose files are too large for a ConfigMap or contain secrets")
	cmd.Flags().BoolVar(&s.anyNode, "any-node", false, "omit the members' tolerations, node selector and node affinity, if the "+
		"CronJob's cluster has no matching nodes")
}

// addClusterFlag is for the commands that print one CronJob.
func (s *cronJobOptions) addClusterFlag(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&s.clusters, "cluster", nil, "copy the pull Secrets and placement from this `cluster` (default: combine "+
		"those of all clusters)")
}

// cronJobFlagNames lists the flags of cronJobOptions.
func cronJobFlagNames() []string {
	return []string{"cron", "time-zone", "name", "image", "namespace", "topology-in-image", "any-node", "cluster"}
}

// cronJobPlacementHelp ends the help of every `schedule` command.
const cronJobPlacementHelp = "\n\nThe pod gets the image pull Secrets, tolerations and node selector that spec.patches gives the " +
	"members. See docs/guides/customizing.md#place-pods-and-pull-images."

// maxCronJobNameLength leaves room for the 11 characters that the CronJob controller appends to each Job name.
const maxCronJobNameLength = 52

// defaultCronJobName shortens a name that is too long. A digest keeps the names of two deployments apart.
func defaultCronJobName(name string) string {
	if len(name) <= maxCronJobNameLength {
		return name
	}
	suffix := fmt.Sprintf("-%.4x", sha256.Sum256([]byte(name)))
	return strings.TrimRight(name[:maxCronJobNameLength-len(suffix)], "-") + suffix
}

func (s cronJobOptions) validate() error {
	problems := multierror.Append(nil, validateTimeZone(s.timeZone))
	if s.imageTopology != "" && !path.IsAbs(s.imageTopology) {
		problems = multierror.Append(problems, fmt.Errorf("--topology-in-image %q must be an absolute path", s.imageTopology))
	}
	if err := regions.ValidateCronSchedule(s.cron); err != nil {
		problems = multierror.Append(problems, fmt.Errorf("--cron: %w", err))
	}
	if s.image == "" {
		problems = multierror.Append(problems, errors.New("--image is required. Build and push the quorate image with "+
			"`make image IMAGE=REGISTRY/quorate:TAG`, and pass its name to --image"))
	} else if _, err := reference.ParseNormalizedNamed(s.image); err != nil {
		problems = multierror.Append(problems, fmt.Errorf("--image %q: %w", s.image, err))
	}
	if len(validation.IsDNS1123Label(s.namespace)) > 0 {
		problems = multierror.Append(problems, fmt.Errorf("--namespace %q is not a valid namespace name: use lower-case letters, digits "+
			"and hyphens", s.namespace))
	}
	if s.name != "" && (len(validation.IsDNS1123Label(s.name)) > 0 || len(s.name) > maxCronJobNameLength) {
		problems = multierror.Append(problems, fmt.Errorf("--name %q is not a valid CronJob name: use at most %d lower-case letters, "+
			"digits and hyphens", s.name, maxCronJobNameLength))
	}
	return problems.ErrorOrNil()
}

func validateTimeZone(zone string) error {
	if _, err := time.LoadLocation(zone); err != nil || regions.IsLocalTimeZone(zone) {
		return fmt.Errorf("--time-zone %q is not a valid CronJob time zone: use an IANA name such as Europe/Berlin", zone)
	}
	return nil
}

// printCronJobManifests prints the objects as YAML, preceded by instructions for applying them.
func (a *app) printCronJobManifests(run scheduledCommand, s cronJobOptions, header string) error {
	var out bytes.Buffer
	fmt.Fprintf(&out, "# %s\n# The CronJob needs a Secret with a kubeconfig that can reach every cluster:\n", header)
	fmt.Fprintf(&out, "#   kubectl -n %s create secret generic %s --from-file=config=PATH_TO_KUBECONFIG", s.namespace, s.name)
	for _, variable := range run.secretVariables {
		fmt.Fprintf(&out, " --from-file=%s=TSIG_SECRET_FILE", variable)
	}
	out.WriteString("\n" + describePullSecrets(run, s.namespace))
	fmt.Fprintf(&out, "# Applying this replaces an existing schedule with the same name; use --name to keep both.\n")
	pod, err := cronJobPod(run, s)
	if err == nil && run.editPod != nil {
		pod, err = run.editPod(pod)
	}
	if err != nil {
		return err
	}
	return a.printManifests(out.String(), cronJobObjects(run, s, pod))
}

// describePullSecrets returns a comment line, or "" if the pod has no pull Secrets.
func describePullSecrets(run scheduledCommand, namespace string) string {
	names := lists.Map(run.placement.ImagePullSecrets, func(s corev1.LocalObjectReference) string { return texts.SafeValue(s.Name) })
	if len(names) == 0 {
		return ""
	}
	return "# Also create the image pull Secret " + strings.Join(names, ", ") + " in namespace " + namespace + ".\n"
}

func (a *app) printManifests(header string, objects []map[string]any) error {
	out := bytes.NewBufferString(header)
	for i, object := range objects {
		text, err := yaml.Marshal(object)
		if err := cmp.Or(err, checkClientSideApplySize(object)); err != nil {
			return err
		}
		if i > 0 {
			out.WriteString("---\n")
		}
		out.Write(text)
	}
	_, err := a.dataOut.Write(out.Bytes())
	return err
}

// cronJobPod returns a pod spec that meets the restricted Pod Security Standard and has no ServiceAccount token.
func cronJobPod(run scheduledCommand, s cronJobOptions) (map[string]any, error) {
	pod, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&run.placement)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the pod's placement: %w", err)
	}
	mount := func(name, path string) map[string]any {
		return map[string]any{"name": name, "mountPath": path, "readOnly": name != "state"}
	}
	container := map[string]any{
		"name": "quorate", "image": s.image,
		"args": append(slices.Clip(run.args), "--file", run.topologyPath, "--kubeconfig", "/kubeconfig/config", "--state-dir", "/state"),
		"resources": map[string]any{
			"requests": map[string]any{"cpu": "100m", "memory": "128Mi"}, "limits": map[string]any{"memory": "512Mi"},
		},
		"securityContext": map[string]any{
			"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": map[string]any{"drop": []any{"ALL"}},
		},
		"volumeMounts": []any{mount(run.name, "/"+run.name), mount("kubeconfig", "/kubeconfig"), mount("state", "/state")},
	}
	if len(run.secretVariables) > 0 {
		container["env"] = lists.Map(run.secretVariables, func(name string) any {
			return map[string]any{"name": name, "valueFrom": map[string]any{"secretKeyRef": map[string]any{"name": s.name, "key": name}}}
		})
	}
	security := map[string]any{"runAsNonRoot": true, "seccompProfile": map[string]any{"type": "RuntimeDefault"}}
	if !run.openShift {
		security["runAsUser"], security["fsGroup"] = 65532, 65532
	}
	maps.Copy(pod, map[string]any{
		"restartPolicy": "Never", "automountServiceAccountToken": false, "securityContext": security, "containers": []any{container},
		"volumes": []any{
			map[string]any{"name": run.name, "configMap": configMapVolume(s.name, run.files)},
			map[string]any{"name": "kubeconfig", "secret": map[string]any{"secretName": s.name}},
			map[string]any{"name": "state", "emptyDir": map[string]any{}},
		},
	})
	return pod, nil
}

// cronJobObjects returns the Namespace, ConfigMap and CronJob.
func cronJobObjects(run scheduledCommand, s cronJobOptions, pod map[string]any) []map[string]any {
	namespace, meta := map[string]any{"name": s.namespace}, map[string]any{"name": s.name, "namespace": s.namespace}
	attempt := map[string]any{"backoffLimit": 0, "template": map[string]any{"spec": pod}}
	job := map[string]any{"schedule": s.cron, "concurrencyPolicy": "Forbid", "jobTemplate": map[string]any{"spec": attempt}}
	if seconds := int64(run.deadline.Seconds()); seconds > 0 {
		job["startingDeadlineSeconds"], attempt["activeDeadlineSeconds"] = seconds, seconds
	}
	if run.labels != nil {
		namespace["labels"], meta["labels"] = run.labels, run.labels
	}
	if s.timeZone != "" {
		job["timeZone"] = s.timeZone
	}
	return []map[string]any{
		{"apiVersion": "v1", "kind": "Namespace", "metadata": namespace},
		configMapObject(meta, run.files),
		{"apiVersion": "batch/v1", "kind": "CronJob", "metadata": meta, "spec": job},
	}
}
