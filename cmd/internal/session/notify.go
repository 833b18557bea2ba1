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

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/programs"
	"quorate.dev/quorate/planner/rollout"
)

// Notify configures the notifications sent when a run needs the user or finishes. The webhook URL is a secret.
type Notify struct {
	Command string // an optional program that receives each message on standard input
	URL     string // an optional webhook that receives each message in a POST
}

// CheckReceivers rejects a command that is not executable and a URL that is not HTTP or HTTPS.
func (n Notify) CheckReceivers() error {
	if n.Command != "" {
		if _, err := exec.LookPath(n.Command); err != nil {
			return failure.Advise(failure.Invalid(fmt.Errorf("--notify-command: %w", err)),
				"specify an executable, without arguments")
		}
	}
	if n.URL == "" {
		return nil
	}
	if at, err := url.Parse(n.URL); err != nil || at.Host == "" || at.Scheme != "https" && at.Scheme != "http" {
		return failure.Advise(failure.Invalid(errors.New("QUORATE_NOTIFY_URL is not a valid webhook URL")),
			"set QUORATE_NOTIFY_URL to an https:// URL, or unset it")
	}
	return nil
}

// Message is the message that the receivers get.
type Message struct {
	FormatVersion string    `json:"format_version"`
	Event         Happening `json:"event"`
	Time          time.Time `json:"time"`
	Deployment    string    `json:"deployment"`
	Run           string    `json:"run"`
	Step          string    `json:"step,omitempty"`
	// Text is a human-readable summary, under the key that chat webhooks expect.
	Text string `json:"text"`
}

// Happening is the type of a notification.
type Happening string

// Notification types.
const (
	HappeningWaiting Happening = "waiting" // for an approval or a maintenance window
	HappeningPaused  Happening = "paused"  // until a user resumes the run
	HappeningStopped Happening = "stopped" // a user stopped or interrupted the run
	HappeningFailed  Happening = "failed"
	HappeningDone    Happening = "done"
)

// messageVersion versions Notification. Minor versions only add fields.
const messageVersion = "1.0"

// notifyPatience limits each delivery, and the wait for queued messages at the end of a run.
const notifyPatience = 10 * time.Second

// notifier delivers a run's notifications in order. Failed deliveries are printed and do not stop the run.
type notifier struct {
	Notify
	deployment, run string
	now             Clock
	narration       io.Writer
	messages        chan Message
	told            sync.WaitGroup
	last            string          // the most recently reported wait
	secrets         []string        // withheld from the program
	ctx             context.Context //nolint:containedctx // of all messages: the run's own may have been aborted
	giveUp          context.CancelFunc
}

// mostMessages bounds the queue for a slow receiver. Further messages are dropped.
const mostMessages = 100

// notifier starts a run's notifier. Its program receives the webhook URL, but none of the other secrets.
func (s *Session) notifier(deployment, run string, secrets ...string) *notifier {
	n := &notifier{
		Notify: s.Notify, deployment: deployment, run: run, secrets: secrets, now: s.Now, narration: s.Narration,
		messages: make(chan Message, mostMessages),
	}
	n.ctx, n.giveUp = context.WithCancel(context.Background())
	if n.Notify != (Notify{}) {
		n.told.Go(n.send)
	}
	return n
}

// event reports each wait for approval, resumption or a maintenance window once.
func (n *notifier) event(e rollout.Event) {
	if e.Awaits == "" || e.Step+e.Message == n.last {
		return
	}
	n.last = e.Step + e.Message
	happening := HappeningWaiting
	if e.Awaits == rollout.AwaitsResume {
		happening = HappeningPaused
	}
	n.tell(happening, e.Step, e.Message)
}

// end sends the run's result and waits until all messages are delivered or time out.
func (n *notifier) end(err error) {
	switch {
	case err == nil:
		n.tell(HappeningDone, "", "done")
	case errors.Is(err, rollout.ErrStopped), errors.Is(err, ErrInterrupted), errors.Is(err, context.Canceled):
		n.tell(HappeningStopped, "", "stopped on request; re-run the command to resume")
	default:
		first, _, _ := strings.Cut(err.Error(), "\n")
		n.tell(HappeningFailed, "", "failed: "+first)
	}
	close(n.messages)
	defer time.AfterFunc(notifyPatience, n.giveUp).Stop()
	n.told.Wait()
	n.giveUp()
}

func (n *notifier) tell(what Happening, step, text string) {
	if n.Notify == (Notify{}) {
		return
	}
	m := Message{
		FormatVersion: messageVersion, Event: what, Time: n.now().UTC(), Deployment: n.deployment, Run: n.run, Step: step,
		Text: fmt.Sprintf("quorate, %s, run %s: %s", n.deployment, n.run, text),
	}
	select {
	case n.messages <- m:
	default: // the queue is full
	}
}

func (n *notifier) send() {
	for m := range n.messages {
		body, err := json.Marshal(m)
		if err == nil {
			err = errors.Join(n.runCommand(body), n.post(body))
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
	ctx, cancel := context.WithTimeout(n.ctx, notifyPatience)
	defer cancel()
	cmd := programs.Command(ctx, "", n.secrets, n.Command)
	cmd.Stdin = bytes.NewReader(append(body, '\n'))
	var said programs.Ending
	cmd.Stdout, cmd.Stderr = &said, &said
	err := cmd.Run()
	if ctx.Err() != nil {
		err = fmt.Errorf("timed out after %s", notifyPatience)
	}
	if err != nil {
		return fmt.Errorf("--notify-command %s: %w%s", n.Command, err, said.Reason())
	}
	return nil
}

func (n *notifier) post(body []byte) error {
	if n.URL == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(n.ctx, notifyPatience)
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
