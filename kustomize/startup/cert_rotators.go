package startup

import (
	"regexp"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/profiles"
)

// CertRotatorWarning is the problem with ActiveRotators.
const CertRotatorWarning = "can reissue certificates that the other clusters do not accept, and then restarts every replica without " +
	"checking the quorum"

// RotatorNextSteps follows the command that deletes the CronJobs.
const RotatorNextSteps = "After deleting the CronJobs, you must renew the node and client certificates yourself. Do not run " +
	"`helm upgrade` on the release again. See `quorate explain guides/adopting`"

// ActiveRotators returns the sorted names of the CronJobs that reissue the certificates of a StatefulSet and restart its pods, as the
// profile describes them. A suspended CronJob counts only while one of its Jobs is still running.
func ActiveRotators(rotator profiles.CertificateRotator, statefulSet string, cronJobs []map[string]any) []string {
	command, err := regexp.Compile(rotator.Command)
	if rotator.Command == "" || err != nil { // the tests compile the expressions of all profiles
		return nil
	}
	rotates := func(c corev1.Container) bool {
		return command.MatchString(strings.Join(slices.Concat(c.Command, c.Args), " ")) &&
			slices.ContainsFunc(c.Env, func(v corev1.EnvVar) bool { return v.Name == rotator.StatefulSetEnv && v.Value == statefulSet })
	}
	var names []string
	for _, object := range cronJobs {
		var job batchv1.CronJob
		if runtime.DefaultUnstructuredConverter.FromUnstructured(object, &job) != nil {
			continue // the API server has validated it
		}
		active := job.Spec.Suspend == nil || !*job.Spec.Suspend || len(job.Status.Active) > 0
		if active && slices.ContainsFunc(job.Spec.JobTemplate.Spec.Template.Spec.Containers, rotates) {
			names = append(names, job.Name)
		}
	}
	slices.Sort(names)
	return names
}
