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
	now    time.Time
	waits  []*waiter // in the order in which they blocked
	turns  []*waiter // resumed in order
	timers timers
	number int // orders timers that fire at the same time
	// settling is signalled when no goroutine can run until time advances.
	settling chan struct{}
	// idle workers are reused, because their stacks have already grown.
	idle []*worker
}

// worker is a goroutine that runs one function after another.
type worker struct {
	turn chan struct{}
	work func() // nil: the worker exits
}

// waiter is a blocked goroutine.
type waiter struct {
	until time.Time // zero: no timeout
	ready func() bool
	turn  chan struct{}
}

func (s *scheduler) start(f func()) {
	var w *worker
	if last := len(s.idle) - 1; last >= 0 {
		w, s.idle = s.idle[last], s.idle[:last]
	} else {
		w = &worker{turn: make(chan struct{}, 1)}
		go s.serve(w)
	}
	w.work = f
	s.waits = append(s.waits, &waiter{ready: func() bool { return true }, turn: w.turn})
}

// serve runs the functions assigned to a worker, until it is resumed without one.
func (s *scheduler) serve(w *worker) {
	for <-w.turn; w.work != nil; <-w.turn {
		w.work()
		w.work = nil
		s.idle = append(s.idle, w)
		s.pass()
	}
}

func (s *scheduler) dismiss() {
	for _, w := range s.idle {
		w.turn <- struct{}{}
	}
	s.idle = nil
}

func (s *scheduler) after(d time.Duration, f func()) *timer {
	s.number++
	t := &timer{at: s.now.Add(max(d, 0)), number: s.number, fire: f}
	heap.Push(&s.timers, t)
	return t
}

func (s *scheduler) wait(ctx context.Context, signal <-chan struct{}, d time.Duration) {
	until := time.Time{}
	if d != Forever {
		until = s.now.Add(max(d, 0))
	}
	s.park(until, func() bool { return received(signal) || received(ctx.Done()) })
}

func received(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

// park blocks the calling goroutine until ready returns true or the given time is reached.
func (s *scheduler) park(until time.Time, ready func() bool) {
	w := &waiter{until: until, ready: ready, turn: make(chan struct{}, 1)}
	s.waits = append(s.waits, w)
	s.pass()
	<-w.turn
}

// pass resumes the next runnable goroutine. If all are blocked, it advances time.
func (s *scheduler) pass() {
	for len(s.turns) == 0 && !s.wake() {
		if s.settling != nil {
			turn := s.settling
			s.settling = nil
			turn <- struct{}{}
			return
		}
		if !s.advance() {
			panic(fmt.Sprintf("virtual clock deadlock: %d goroutines are blocked and no timer is pending", len(s.waits)))
		}
	}
	next := s.turns[0]
	s.turns = s.turns[1:]
	next.turn <- struct{}{}
}

// wake moves unblocked waiters to the runnable queue, and reports whether any goroutine is runnable.
func (s *scheduler) wake() bool {
	s.waits = slices.DeleteFunc(s.waits, func(w *waiter) bool {
		due := !w.until.IsZero() && !s.now.Before(w.until) || w.ready()
		if due {
			s.turns = append(s.turns, w)
		}
		return due
	})
	return len(s.turns) > 0
}

// advance jumps to the next timer or timeout. It returns false if there is none.
func (s *scheduler) advance() bool {
	for len(s.timers) > 0 && s.timers[0].fire == nil {
		heap.Pop(&s.timers)
	}
	next := time.Time{}
	if len(s.timers) > 0 {
		next = s.timers[0].at
	}
	for _, w := range s.waits {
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

// settle runs goroutines until all have exited or are blocked, without advancing time.
func (s *scheduler) settle() {
	turn := make(chan struct{}, 1)
	s.settling = turn
	s.pass()
	<-turn
	s.dismiss()
}

// timer is a callback scheduled at a virtual time. A stopped timer has a nil fire.
type timer struct {
	at     time.Time
	number int
	fire   func()
}

type timers []*timer

func (t timers) Len() int { return len(t) }

func (t timers) Less(i, j int) bool {
	if t[i].at.Equal(t[j].at) {
		return t[i].number < t[j].number
	}
	return t[i].at.Before(t[j].at)
}

func (t timers) Swap(i, j int) { t[i], t[j] = t[j], t[i] }

// Push implements heap.Interface.
func (t *timers) Push(x any) { *t = append(*t, x.(*timer)) }

// Pop implements heap.Interface.
func (t *timers) Pop() any {
	last := (*t)[len(*t)-1]
	*t = (*t)[:len(*t)-1]
	return last
}
