package clock

import (
	"container/heap"
	"context"
	"fmt"
	"slices"
	"time"
)

// scheduler runs one goroutine at a time, and switches when that goroutine blocks or exits. It is therefore deterministic and needs no
// locks.
type scheduler struct {
	now      time.Time
	blocked  []*waiter // in the order in which they blocked
	runnable []*waiter // resumed in order
	timers   timerHeap
	timerSeq int // orders timers that fire at the same time
	// settling is signalled when no goroutine can run until time advances.
	settling chan struct{}
	// idle workers are reused, because their stacks have already grown.
	idle []*worker
}

// worker is a goroutine that runs one function after another.
type worker struct {
	resume chan struct{}
	work   func() // nil: the worker exits
}

// waiter is a blocked goroutine.
type waiter struct {
	until  time.Time // zero: no timeout
	ready  func() bool
	resume chan struct{}
}

func (s *scheduler) startGoroutine(f func()) {
	var w *worker
	if last := len(s.idle) - 1; last >= 0 {
		w, s.idle = s.idle[last], s.idle[:last]
	} else {
		w = &worker{resume: make(chan struct{}, 1)}
		go s.runWorker(w)
	}
	w.work = f
	s.blocked = append(s.blocked, &waiter{ready: func() bool { return true }, resume: w.resume})
}

// runWorker runs the functions assigned to a worker, until it is resumed without one.
func (s *scheduler) runWorker(w *worker) {
	for <-w.resume; w.work != nil; <-w.resume {
		w.work()
		w.work = nil
		s.idle = append(s.idle, w)
		s.scheduleNext()
	}
}

func (s *scheduler) stopIdleWorkers() {
	for _, w := range s.idle {
		w.resume <- struct{}{}
	}
	s.idle = nil
}

func (s *scheduler) addTimer(d time.Duration, f func()) *timer {
	s.timerSeq++
	t := &timer{at: s.now.Add(max(d, 0)), seq: s.timerSeq, fire: f}
	heap.Push(&s.timers, t)
	return t
}

func (s *scheduler) waitForSignal(ctx context.Context, signal <-chan struct{}, d time.Duration) {
	until := time.Time{}
	if d != Forever {
		until = s.now.Add(max(d, 0))
	}
	s.parkUntil(until, func() bool { return isClosed(signal) || isClosed(ctx.Done()) })
}

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

// parkUntil blocks the calling goroutine until ready returns true or the given time is reached.
func (s *scheduler) parkUntil(until time.Time, ready func() bool) {
	w := &waiter{until: until, ready: ready, resume: make(chan struct{}, 1)}
	s.blocked = append(s.blocked, w)
	s.scheduleNext()
	<-w.resume
}

// scheduleNext resumes the next runnable goroutine. If all are blocked, it advances time.
func (s *scheduler) scheduleNext() {
	for len(s.runnable) == 0 && !s.wakeReadyWaiters() {
		if s.settling != nil {
			resume := s.settling
			s.settling = nil
			resume <- struct{}{}
			return
		}
		if !s.advanceTime() {
			panic(fmt.Sprintf("virtual clock deadlock: %d goroutines are blocked and no timer is pending", len(s.blocked)))
		}
	}
	next := s.runnable[0]
	s.runnable = s.runnable[1:]
	next.resume <- struct{}{}
}

// wakeReadyWaiters moves unblocked waiters to the runnable queue, and reports whether any goroutine is runnable.
func (s *scheduler) wakeReadyWaiters() bool {
	s.blocked = slices.DeleteFunc(s.blocked, func(w *waiter) bool {
		due := !w.until.IsZero() && !s.now.Before(w.until) || w.ready()
		if due {
			s.runnable = append(s.runnable, w)
		}
		return due
	})
	return len(s.runnable) > 0
}

// advanceTime jumps to the next timer or timeout. It returns false if there is none.
func (s *scheduler) advanceTime() bool {
	for len(s.timers) > 0 && s.timers[0].fire == nil {
		heap.Pop(&s.timers)
	}
	next := time.Time{}
	if len(s.timers) > 0 {
		next = s.timers[0].at
	}
	for _, w := range s.blocked {
		if !w.until.IsZero() && (next.IsZero() || w.until.Before(next)) {
			next = w.until
		}
	}
	if next.IsZero() {
		return false
	}
	s.now = next
	if len(s.timers) > 0 && !s.timers[0].at.After(next) {
		if t := heap.Pop(&s.timers).(*timer); t.fire != nil {
			t.fire()
		}
	}
	return true
}

// runUntilIdle runs goroutines until all have exited or are blocked, without advancing time.
func (s *scheduler) runUntilIdle() {
	resume := make(chan struct{}, 1)
	s.settling = resume
	s.scheduleNext()
	<-resume
	s.stopIdleWorkers()
}

// timer is a callback scheduled at a virtual time. A stopped timer has a nil fire.
type timer struct {
	at   time.Time
	seq  int
	fire func()
}

type timerHeap []*timer

func (t timerHeap) Len() int { return len(t) }

func (t timerHeap) Less(i, j int) bool {
	if t[i].at.Equal(t[j].at) {
		return t[i].seq < t[j].seq
	}
	return t[i].at.Before(t[j].at)
}

func (t timerHeap) Swap(i, j int) { t[i], t[j] = t[j], t[i] }

// Push implements heap.Interface.
func (t *timerHeap) Push(x any) { *t = append(*t, x.(*timer)) }

// Pop implements heap.Interface.
func (t *timerHeap) Pop() any {
	last := (*t)[len(*t)-1]
	*t = (*t)[:len(*t)-1]
	return last
}
