// Package gitsync implements the wait of `quorate apply --wait-for-sync`: it polls until Argo CD or Flux has applied the overlays in every
// cluster. The wait takes no lock, and reaches the clusters only through a [Deployment].
package gitsync

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/regions"
)

// Reason is why an object does not match its overlay.
type Reason string

// The reasons.
const (
	ReasonMissing Reason = "missing" // the object does not exist
	ReasonDiffers Reason = "differs" // a sync would change fields
	// ReasonCoOwned means that the only differences are fields that the overlay no longer has, and that quorate and the controller both
	// own. The controller sees no difference, and so does not sync, until quorate has released them.
	ReasonCoOwned Reason = "co_owned"
)

// ObjectLag is an object that does not match its overlay.
type ObjectLag struct {
	Object regions.ObjectRef `json:"object"`
	Reason Reason            `json:"reason"`
	Fields []string          `json:"fields,omitempty"` // paths only, because values may be secret
}

// ClusterLag is a cluster that does not match its overlay, or cannot be compared with it.
type ClusterLag struct {
	Cluster string `json:"cluster"`
	// Controller is "Argo CD" or "Flux". It is empty if neither has applied any of the cluster's objects.
	Controller  string      `json:"controller,omitempty"`
	Unreachable string      `json:"unreachable,omitempty"` // the reason
	Objects     []ObjectLag `json:"objects,omitempty"`
	// Recovered is set if the cluster responds, but the latest plan was made without it.
	Recovered bool `json:"-"`
}

// Deployment is the wait's access to the clusters.
type Deployment interface {
	// Compare returns the clusters that lag, in rollout order. It changes nothing.
	Compare(ctx context.Context) []ClusterLag
	// Replan observes the clusters and plans again. It reports whether the plan is refused for a reason that no sync resolves.
	Replan(ctx context.Context) (refused bool, err error)
	// ReleaseFields gives up quorate's ownership of the fields with ReasonCoOwned.
	ReleaseFields(ctx context.Context, lag []ClusterLag) error
}

// State is the progress of a wait.
type State string

// The states.
const (
	StateWaiting  State = "waiting"
	StateSynced   State = "synced"
	StateTimedOut State = "timed_out"
)

// Event reports the progress of a wait.
type Event struct {
	Time     time.Time    `json:"time"`
	State    State        `json:"state"`
	Until    time.Time    `json:"until"` // the deadline
	Clusters []ClusterLag `json:"clusters,omitempty"`
}

// TimeoutError names the clusters that still lagged at the deadline.
type TimeoutError struct {
	Timeout time.Duration
	Lag     []ClusterLag
}

// Error implements error.
func (e *TimeoutError) Error() string {
	names := lists.Map(e.Lag, func(c ClusterLag) string { return c.Cluster })
	return fmt.Sprintf("timed out after %s waiting for Argo CD or Flux to sync %s (nothing was rolled out):\n  %s", e.Timeout,
		strings.Join(names, ", "), strings.Join(Describe(e.Lag), "\n  "))
}

// Waiter waits for a sync.
type Waiter struct {
	Timeout time.Duration
	Now     func() time.Time
	// Report receives an event whenever the lag changes, every reportInterval while it does not, and when the wait ends.
	Report func(Event) error
}

const (
	firstPollInterval = time.Second
	maxPollInterval   = 5 * time.Second
	reportInterval    = 30 * time.Second
)

// Wait returns nil once the deployment's latest plan either is refused regardless of a sync, or was made between two comparisons that
// found no lag. The second comparison detects a newer commit that was synced during planning, whose changes the plan would roll out.
// Otherwise it returns a *TimeoutError, the deployment's error, or the cause of the context's cancellation.
func (w Waiter) Wait(ctx context.Context, d Deployment) error {
	until, interval, plannedInSync := w.Now().Add(w.Timeout), firstPollInterval, false
	var last Event
	for {
		lag := d.Compare(ctx)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		event := Event{Time: w.Now(), State: StateWaiting, Until: until, Clusters: lag}
		if len(lag) == 0 && plannedInSync {
			event.State = StateSynced
			return w.Report(event)
		}
		if plannedInSync = len(lag) == 0; !plannedInSync {
			if err := w.reportLag(event, &last); err != nil {
				return err
			}
			if err := releaseAndSleep(ctx, d, lag, min(interval, until.Sub(event.Time))); err != nil {
				return err
			}
			interval = min(interval+time.Second, maxPollInterval)
		}
		if plannedInSync || slices.ContainsFunc(lag, func(c ClusterLag) bool { return c.Recovered }) {
			if refused, err := d.Replan(ctx); refused || err != nil {
				return err
			}
		}
	}
}

// reportLag returns a *TimeoutError if the deadline has passed. last is the previous event that was reported.
func (w Waiter) reportLag(event Event, last *Event) error {
	if !event.Time.Before(event.Until) {
		event.State = StateTimedOut
		if err := w.Report(event); err != nil {
			return err
		}
		return &TimeoutError{w.Timeout, event.Clusters}
	}
	if reflect.DeepEqual(event.Clusters, last.Clusters) && event.Time.Sub(last.Time) < reportInterval {
		return nil
	}
	*last = event
	return w.Report(event)
}

// releaseAndSleep releases co-owned fields only if nothing else lags, because a controller that has other changes to apply gives up its
// own ownership.
func releaseAndSleep(ctx context.Context, d Deployment, lag []ClusterLag, interval time.Duration) error {
	needsSync := func(c ClusterLag) bool {
		return c.Unreachable != "" || slices.ContainsFunc(c.Objects, func(o ObjectLag) bool { return o.Reason != ReasonCoOwned })
	}
	if !slices.ContainsFunc(lag, needsSync) {
		if err := d.ReleaseFields(ctx, lag); err != nil {
			return err
		}
	}
	if !timers.Sleep(ctx, interval) {
		return context.Cause(ctx)
	}
	return nil
}

// Describe returns one line for each cluster that lags.
func Describe(lag []ClusterLag) []string {
	return lists.Map(lag, func(c ClusterLag) string {
		if c.Unreachable != "" {
			return c.Cluster + " is unreachable: " + texts.SafeLine(c.Unreachable)
		}
		controller := c.Controller
		if controller == "" {
			controller = "not managed by Argo CD or Flux yet"
		}
		return fmt.Sprintf("%s (%s): %s", c.Cluster, controller, joinFirst(lists.Map(c.Objects, describeObject), "; "))
	})
}

func describeObject(o ObjectLag) string {
	name, fields := texts.SafeValue(o.Object.Kind+" "+o.Object.Name), joinFirst(lists.Map(o.Fields, texts.SafeValue), ", ")
	switch o.Reason {
	case ReasonMissing:
		return name + " is missing"
	case ReasonCoOwned:
		return name + " still has " + fields
	case ReasonDiffers:
	}
	return name + " differs in " + fields
}

func joinFirst(items []string, separator string) string {
	const shown = 3
	if len(items) > shown {
		return fmt.Sprintf("%s%sand %d more", strings.Join(items[:shown], separator), separator, len(items)-shown)
	}
	return strings.Join(items, separator)
}
