package session

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/cmd/internal/extcommand"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

// NotifyConfig configures the notifications sent when a run needs the user or finishes. The webhook URL is a secret.
type NotifyConfig struct {
	Command string // an optional program that receives each message on standard input
	URL     string // an optional webhook that receives each message in a POST
}

// CheckReceivers rejects a command that is not executable and a URL that is not HTTP or HTTPS.
func (n NotifyConfig) CheckReceivers() error {
	if n.Command != "" {
		if _, err := exec.LookPath(n.Command); err != nil {
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("--notify-command: %w", err)),
				"specify an executable, without arguments")
		}
	}
	if n.URL == "" {
		return nil
	}
	if at, err := url.Parse(n.URL); err != nil || at.Host == "" || at.Scheme != "https" && at.Scheme != "http" {
		return failure.WithHint(failure.InvalidInput(errors.New("QUORATE_NOTIFY_URL is not a valid webhook URL")),
			"set QUORATE_NOTIFY_URL to an https:// URL, or unset it")
	}
	return nil
}

// Notification is the message that the receivers get.
type Notification struct {
	FormatVersion string            `json:"format_version"`
	Event         NotificationEvent `json:"event"`
	Time          time.Time         `json:"time"`
	Deployment    string            `json:"deployment"`
	Run           string            `json:"run"`
	Step          string            `json:"step,omitempty"`
	// Text is a human-readable summary, under the key that chat webhooks expect.
	Text string `json:"text"`
}

// NotificationEvent is the type of a notification.
type NotificationEvent string

// Notification types.
const (
	NotifyWaiting NotificationEvent = "waiting" // for an approval or a maintenance window
	NotifyPaused  NotificationEvent = "paused"  // until a user resumes the run
	NotifyStopped NotificationEvent = "stopped" // a user stopped or interrupted the run
	NotifyFailed  NotificationEvent = "failed"
	NotifyDone    NotificationEvent = "done"
)

// notificationFormatVersion versions Notification. Minor versions only add fields.
const notificationFormatVersion = "1.0"

// notifyTimeout limits each delivery, and the wait for queued messages at the end of a run.
const notifyTimeout = 10 * time.Second

// notifier delivers a run's notifications in order. Failed deliveries are printed and do not stop the run.
type notifier struct {
	NotifyConfig
	deployment, run string
	now             Clock
	narration       io.Writer
	messages        chan Notification
	sending         sync.WaitGroup
	lastWait        string          // the most recently reported wait
	secretEnvVars   []string        // withheld from the program
	ctx             context.Context //nolint:containedctx // for all notifications; the run's context may be cancelled
	cancel          context.CancelFunc
}

// maxQueuedNotifications bounds the queue for a slow receiver. Further messages are dropped.
const maxQueuedNotifications = 100

// newNotifier starts a run's notifier. Its program receives the webhook URL, but none of the other secrets.
func (s *Session) newNotifier(deployment, run string, secrets ...string) *notifier {
	n := &notifier{
		NotifyConfig: s.Notify, deployment: deployment, run: run, secretEnvVars: secrets, now: s.Now, narration: s.Narration,
		messages: make(chan Notification, maxQueuedNotifications),
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	if n.NotifyConfig != (NotifyConfig{}) {
		n.sending.Go(n.deliverQueued)
	}
	return n
}

// handleEvent reports each wait for approval, resumption or a maintenance window once.
func (n *notifier) handleEvent(e rollout.Event) {
	if e.Awaits == "" || e.Step+e.Message == n.lastWait {
		return
	}
	n.lastWait = e.Step + e.Message
	kind := NotifyWaiting
	if e.Awaits == planner.AwaitResume {
		kind = NotifyPaused
	}
	n.enqueue(kind, e.Step, e.Message)
}

// reportOutcome sends the run's result and waits until all messages are delivered or time out.
func (n *notifier) reportOutcome(err error) {
	switch {
	case err == nil:
		n.enqueue(NotifyDone, "", "done")
	case errors.Is(err, rollout.ErrStopped), errors.Is(err, ErrInterrupted), errors.Is(err, context.Canceled):
		n.enqueue(NotifyStopped, "", "stopped on request; re-run the command to resume")
	default:
		first, _, _ := strings.Cut(err.Error(), "\n")
		n.enqueue(NotifyFailed, "", "failed: "+first)
	}
	close(n.messages)
	defer time.AfterFunc(notifyTimeout, n.cancel).Stop()
	n.sending.Wait()
	n.cancel()
}

func (n *notifier) enqueue(kind NotificationEvent, step, text string) {
	if n.NotifyConfig == (NotifyConfig{}) {
		return
	}
	m := Notification{
		FormatVersion: notificationFormatVersion, Event: kind, Time: n.now().UTC(), Deployment: n.deployment, Run: n.run, Step: step,
		Text: fmt.Sprintf("quorate, %s, run %s: %s", n.deployment, n.run, text),
	}
	select {
	case n.messages <- m:
	default: // the queue is full
	}
}

func (n *notifier) deliverQueued() {
	for m := range n.messages {
		body, err := json.Marshal(m)
		if err == nil {
			err = errors.Join(n.runCommand(body), n.postWebhook(body))
		}
		if err != nil {
			fmt.Fprintf(n.narration, "failed to send the \"%s\" notification for this run: %v\n", m.Event, err)
		}
	}
}

func (n *notifier) runCommand(body []byte) error {
	if n.Command == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(n.ctx, notifyTimeout)
	defer cancel()
	cmd := extcommand.Command(ctx, "", n.secretEnvVars, n.Command)
	cmd.Stdin = bytes.NewReader(append(body, '\n'))
	var output extcommand.OutputTail
	cmd.Stdout, cmd.Stderr = &output, &output
	err := cmd.Run()
	if ctx.Err() != nil {
		err = fmt.Errorf("timed out after %s", notifyTimeout)
	}
	if err != nil {
		return fmt.Errorf("--notify-command %s: %w%s", n.Command, err, output.ErrorSuffix())
	}
	return nil
}

func (n *notifier) postWebhook(body []byte) error {
	if n.URL == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(n.ctx, notifyTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, n.URL, bytes.NewReader(body))
	if err != nil {
		return errors.New("webhook QUORATE_NOTIFY_URL: invalid URL")
	}
	request.Header.Set("Content-Type", "application/json")
	// A redirect may turn the POST into a GET, which could succeed without delivering the message.
	client := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	response, err := client.Do(request)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		err = failed.Err // omit the URL, which is a secret
	}
	if err != nil {
		return fmt.Errorf("webhook QUORATE_NOTIFY_URL: %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("webhook QUORATE_NOTIFY_URL returned %s", response.Status)
	}
	return nil
}
