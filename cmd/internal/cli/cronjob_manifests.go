package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/distribution/reference"
	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/util/validation"

	"quorate.dev/quorate/regions"
)

// cronJobOptions holds the flags shared by the `schedule` commands.
type cronJobOptions struct{ cron, timeZone, name, image, namespace string }

// scheduledCommand is the quorate command that a CronJob runs.
type scheduledCommand struct {
	name  string // names the ConfigMap volume and its mount path
	args  []any
	files map[string]any // by file name, including topology.yaml
	// topologyPath, if set, is used instead of that file.
	topologyPath string
	// deadline and labels are optional.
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
}

// maxCronJobNameLength leaves room for the 11 characters that the CronJob controller appends to each Job name.
const maxCronJobNameLength = 52

func (s cronJobOptions) validate() error {
	problems := multierror.Append(nil, validateTimeZone(s.timeZone))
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
	fmt.Fprintf(&out, "#   kubectl -n %s create secret generic %s --from-file=config=KUBECONFIG\n", s.namespace, s.name)
	fmt.Fprintf(&out, "# Applying this replaces an existing schedule with the same name; use --name to keep both.\n")
	return a.printManifests(out.String(), cronJobObjects(run, s, cronJobPod(run, s)))
}

func (a *app) printManifests(header string, objects []map[string]any) error {
	out := bytes.NewBufferString(header)
	for i, object := range objects {
		text, err := yaml.Marshal(object)
		if err != nil {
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
func cronJobPod(run scheduledCommand, s cronJobOptions) map[string]any {
	name, dir := s.name, "/"+run.name
	mount := func(name, path string) map[string]any {
		return map[string]any{"name": name, "mountPath": path, "readOnly": name != "state"}
	}
	return map[string]any{
		"restartPolicy": "Never", "automountServiceAccountToken": false,
		"securityContext": map[string]any{
			"runAsNonRoot": true, "runAsUser": 65532, "fsGroup": 65532, "seccompProfile": map[string]any{"type": "RuntimeDefault"},
		},
		"containers": []any{map[string]any{
			"name": "quorate", "image": s.image,
			"args": append(slices.Clip(run.args), "--file", cmp.Or(run.topologyPath, dir+"/topology.yaml"),
				"--kubeconfig", "/kubeconfig/config", "--state-dir", "/state"),
			"resources": map[string]any{
				"requests": map[string]any{"cpu": "100m", "memory": "128Mi"}, "limits": map[string]any{"memory": "512Mi"},
			},
			"securityContext": map[string]any{
				"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": map[string]any{"drop": []any{"ALL"}},
			},
			"volumeMounts": []any{mount(run.name, dir), mount("kubeconfig", "/kubeconfig"), mount("state", "/state")},
		}},
		"volumes": []any{
			map[string]any{"name": run.name, "configMap": map[string]any{"name": name}},
			map[string]any{"name": "kubeconfig", "secret": map[string]any{"secretName": name}},
			map[string]any{"name": "state", "emptyDir": map[string]any{}},
		},
	}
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
		{"apiVersion": "v1", "kind": "ConfigMap", "metadata": meta, "data": run.files},
		{"apiVersion": "batch/v1", "kind": "CronJob", "metadata": meta, "spec": job},
	}
}
