package kube

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/client-go/util/retry"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

// jobRecordsKey holds the regions.JobRecords in a task's ConfigMap.
const jobRecordsKey = "jobs.json"

// scheduleObjects are the objects in the namespace of the schedules.
type scheduleObjects struct {
	configMaps  *corev1.ConfigMapList
	accounts    *corev1.ServiceAccountList
	cronJobs    *batchv1.CronJobList
	deployments *appsv1.DeploymentList
}

func (s credentialStore) listScheduleObjects(ctx context.Context, namespace string) (o scheduleObjects, _ error) {
	options := metav1.ListOptions{LabelSelector: schedules.TaskLabel}
	list := func(what string, read func(context.Context) error) func() error {
		return func() error { return s.doRead(ctx, "list "+what+" in namespace "+namespace, read) }
	}
	err := runConcurrently(
		list("ConfigMaps", func(ctx context.Context) (err error) {
			o.configMaps, err = s.clientset.CoreV1().ConfigMaps(namespace).List(ctx, options)
			return err
		}),
		list("ServiceAccounts", func(ctx context.Context) (err error) {
			o.accounts, err = s.clientset.CoreV1().ServiceAccounts(namespace).List(ctx, options)
			return err
		}),
		list("CronJobs", func(ctx context.Context) (err error) {
			o.cronJobs, err = s.clientset.BatchV1().CronJobs(namespace).List(ctx, options)
			return err
		}),
		list("Deployments", func(ctx context.Context) (err error) {
			o.deployments, err = s.clientset.AppsV1().Deployments(namespace).List(ctx, options)
			return err
		}),
	)
	return o, err
}

// readSchedulesState returns nil if the scope has no schedules. A role that was printed without them may not read them, which is no error.
func (s credentialStore) readSchedulesState(ctx context.Context, scope Scope) (*regions.SchedulesState, error) {
	if scope.Schedules == nil {
		return nil, nil
	}
	o, err := s.listScheduleObjects(ctx, schedules.Namespace(scope.Deployment))
	if hasForbidden := errors.As(err, new(*Forbidden)); hasForbidden {
		return &regions.SchedulesState{Forbidden: true}, nil
	} else if err != nil {
		return nil, err
	}
	state := &regions.SchedulesState{Accounts: map[string]string{}}
	for _, account := range o.accounts.Items {
		state.Accounts[account.Name] = string(account.UID)
	}
	var reads []func() error
	for _, stored := range o.configMaps.Items { // sorted by name
		if name, isTask := strings.CutPrefix(stored.Name, schedules.ObjectName("")); isTask && len(validation.IsDNS1123Label(name)) == 0 {
			at := len(state.Tasks)
			state.Tasks = append(state.Tasks, o.taskState(name, stored.Data, *scope.Schedules))
			reads = append(reads, func() error { return s.readTaskSecret(ctx, scope, &state.Tasks[at]) })
		}
	}
	return state, runConcurrently(reads...)
}

// readTaskSecret replaces the published metadata of the tokens, if the scope and RBAC allow it.
func (s credentialStore) readTaskSecret(ctx context.Context, scope Scope, task *regions.TaskState) error {
	if scope.Schedules.Published {
		return nil
	}
	credentials, _, isReadable, err := s.credentialStatesFromSecret(ctx, scope.forTask(task.Name))
	if isReadable {
		task.Credentials = credentials
	}
	return err
}

// taskState treats a key that cannot be decoded as missing. The next Job or renewal writes it again.
func (o scheduleObjects) taskState(name string, data map[string]string, scope DNSServerScope) regions.TaskState {
	task := regions.TaskState{Name: name}
	var tokens publishedTokenMetadata
	_, _ = json.Unmarshal([]byte(data[jobRecordsKey]), &task.Jobs), json.Unmarshal([]byte(data[publishedMetadataKey]), &tokens)
	task.Credentials = tokens.credentialStates(scope)
	if at := slices.IndexFunc(o.cronJobs.Items, func(c batchv1.CronJob) bool { return c.Name == schedules.ObjectName(name) }); at >= 0 {
		addCronJob(&task, &o.cronJobs.Items[at])
	}
	if name != schedules.Monitor {
		return task
	}
	task.NotReady = "its Deployment is missing"
	for i := range o.deployments.Items {
		if server := toDNSServerState(&o.deployments.Items[i]); server.Ready > 0 {
			task.NotReady = ""
		} else {
			task.NotReady = server.Problem.AppendTo("its pod is not ready")
		}
	}
	return task
}

func addCronJob(task *regions.TaskState, c *batchv1.CronJob) {
	task.Cron, task.Changed = c.Spec.Schedule, c.CreationTimestamp.Time
	task.Suspended = c.Spec.Suspend != nil && *c.Spec.Suspend
	task.IsSuspendedByRestore = c.Annotations[schedules.SuspendedByRestoreAnnotation] != ""
	if zone := c.Spec.TimeZone; zone != nil {
		task.TimeZone = *zone
	}
	if seconds := c.Spec.JobTemplate.Spec.ActiveDeadlineSeconds; seconds != nil {
		task.Deadline = time.Duration(*seconds) * time.Second
	}
	for _, entry := range c.ManagedFields {
		if entry.Subresource == "" && entry.Time != nil && entry.Time.After(task.Changed) {
			task.Changed = entry.Time.Time
		}
	}
}

// UpdateJobRecords edits a task's records, and starts over if another Job has changed them meanwhile. edit returns false to write nothing.
func (s credentialStore) UpdateJobRecords(ctx context.Context, deployment, task string, edit func(*regions.JobRecords) bool) error {
	ref := regions.ObjectRef{
		APIVersion: "v1", Kind: "ConfigMap", Namespace: schedules.Namespace(deployment),
		Name: schedules.ObjectName(task),
	}
	return retry.OnError(retry.DefaultBackoff, apierrors.IsConflict, func() error {
		stored, err := getObject(ctx, s.connection, ref.Kind, s.clientset.CoreV1().ConfigMaps, ref.Namespace, ref.Name)
		if err != nil {
			return err
		}
		var records regions.JobRecords
		_ = json.Unmarshal([]byte(stored.Data[jobRecordsKey]), &records) // as in taskState
		if hasChanged := edit(&records); !hasChanged {
			return nil
		}
		text, err := json.Marshal(records)
		if err != nil {
			return err
		}
		return s.patchOutsideOverlay(ctx, ref, map[string]any{
			"metadata": map[string]any{"resourceVersion": stored.ResourceVersion}, "data": map[string]any{jobRecordsKey: string(text)},
		})
	})
}
