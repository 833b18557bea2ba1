package rollout

import "time"

const (
	firstWaitMessageDelay  = time.Second
	minWaitMessageInterval = 3 * time.Second
)

// waitMessageThrottle rate-limits the messages of a wait, so that short-lived states are not shown. It always emits the newest text.
type waitMessageThrottle struct {
	emit          func(string)
	now           func() time.Time
	began, last   time.Time
	emitted, text string
}

// setMessage emits text if a message is due, and otherwise returns the time until one is. Zero means that nothing is pending.
func (n *waitMessageThrottle) setMessage(text string) time.Duration {
	n.text = text
	if text == n.emitted {
		return 0
	}
	due := n.began.Add(firstWaitMessageDelay)
	if !n.last.IsZero() {
		due = n.last.Add(minWaitMessageInterval)
	}
	if remaining := due.Sub(n.now()); remaining > 0 {
		return remaining
	}
	n.emitLatest()
	return 0
}

func (n *waitMessageThrottle) emitLatest() {
	n.emitted, n.last = n.text, n.now()
	n.emit(n.text)
}
