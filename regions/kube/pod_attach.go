package kube

import (
	"context"
	"fmt"
	"io"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/remotecommand"
)

// Streams are the standard streams of an interactive command in a container.
type Streams struct {
	In       io.Reader // nil for no input
	Out, Err io.Writer
	// Sizes delivers terminal size changes. If it is nil, no TTY is allocated. With a TTY, stderr is merged into Out.
	Sizes <-chan remotecommand.TerminalSize
}

// terminalSizeQueue implements remotecommand.TerminalSizeQueue.
type terminalSizeQueue <-chan remotecommand.TerminalSize

// Next blocks until the next size change, and returns nil when the channel is closed.
func (s terminalSizeQueue) Next() *remotecommand.TerminalSize {
	if size, more := <-s; more {
		return &size
	}
	return nil
}

// Attach runs an interactive command in a container. It returns the exit code, or -1 if the server reported a failure without one. Errors
// omit the command line, because it may contain secrets.
func (c podExecutor) Attach(ctx context.Context, request ExecRequest, s Streams) (code int, err error) {
	if err := c.authorizeExec(ctx); err != nil {
		return 0, err
	}
	operation := fmt.Sprintf("run a command in pod %s/%s", request.Namespace, request.Pod)
	err = c.stream(ctx, request, s)
	code, _, exited := parseExitStatus(err)
	if !exited {
		return 0, c.classifyError(ctx, operation, err)
	}
	return code, nil
}

// ReadPod returns a pod as an unstructured object, and whether it is ready.
func (c podExecutor) ReadPod(ctx context.Context, namespace, name string) (object map[string]any, ready bool, err error) {
	var pod *corev1.Pod
	err = c.doRead(ctx, "get pod "+namespace+"/"+name, func(ctx context.Context) (err error) {
		pod, err = c.clientset.CoreV1().Pods(namespace).Get(ctx, name, metav1.GetOptions{})
		return err
	})
	if err != nil {
		return nil, false, err
	}
	for _, condition := range pod.Status.Conditions {
		ready = ready || condition.Type == corev1.PodReady && condition.Status == corev1.ConditionTrue && pod.DeletionTimestamp == nil
	}
	object, err = runtime.DefaultUnstructuredConverter.ToUnstructured(pod)
	return object, ready, err
}
