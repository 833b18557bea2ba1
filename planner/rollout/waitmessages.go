package rollout

import "time"

const (
	firstMessageAfter = time.Second
	messagesApart     = 3 * time.Second
)

// waitMessages rate-limits the messages of a wait, so that short-lived states are not shown. It always emits the newest text.
type waitMessages struct {
	say         func(string)
	now         func() time.Time
	began, last time.Time
	said, text  string
}

// update emits text if a message is due, and otherwise returns the time until one is. Zero means that nothing is pending.
func (n *waitMessages) update(text string) time.Duration {
	n.text = text
	if text == n.said {
		return 0
	}
	due := n.began.Add(firstMessageAfter)
	if !n.last.IsZero() {
		due = n.last.Add(messagesApart)
	}
	if left := due.Sub(n.now()); left > 0 {
		return left
	}
	n.repeat()
	return 0
}

func (n *waitMessages) repeat() {
	n.said, n.last = n.text, n.now()
	n.say(n.text)
}
