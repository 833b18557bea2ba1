package clock

import (
	"container/heap"
	"context"
	"fmt"
	"slices"
	"time"
)

// scheduler lets one goroutine run at a time: the one that runs has the turn, and passes it on when it waits or ends.
// So nothing here needs a lock, and nothing depends on the machine.
type scheduler struct {
	now    time.Time
	waits  []*waiter // in the order in which they began to wait
	turns  []*waiter // need not wait any more, and get the turn one after another
	timers timers
	number int // of timers so far: those of the same moment fire in the order in which they were set
	// settling gets the turn when nothing can go on before time moves on.
	settling chan struct{}
	// idle are goroutines whose work is done. They are used again for the next work, since their stacks have grown
	// already.
	idle []*worker
}

// worker is a goroutine that runs one function after another.
type worker struct {
	turn chan struct{}
	work func() // nil: the worker ends
}

// waiter is a goroutine that waits for its turn.
type waiter struct {
	until time.Time // zero: for as long as it takes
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

// serve runs the work that a worker is given, until it gets a turn without work.
func (s *scheduler) serve(w *worker) {
	for <-w.turn; w.work != nil; <-w.turn {
		w.work()
		w.work = nil
		s.idle = append(s.idle, w)
		s.pass()
	}
}

// dismiss lets the idle goroutines end.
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

// park passes the turn on, until ready returns true or a moment has come.
func (s *scheduler) park(until time.Time, ready func() bool) {
	w := &waiter{until: until, ready: ready, turn: make(chan struct{}, 1)}
	s.waits = append(s.waits, w)
	s.pass()
	<-w.turn
}

// pass gives the turn to the next goroutine that need not wait any more. If all have to wait, time moves on.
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

// wake finds all goroutines that need not wait any more; it returns false if there are none.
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

// advance moves time on to the next thing that happens; it returns false if nothing will.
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

// settle gives a turn to every goroutine that need not wait for time to pass, until there are none.
func (s *scheduler) settle() {
	turn := make(chan struct{}, 1)
	s.settling = turn
	s.pass()
	<-turn
	s.dismiss()
}

// timer is something that happens at a moment. One without fire was stopped.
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

// Push is for container/heap.
func (t *timers) Push(x any) { *t = append(*t, x.(*timer)) }

// Pop is for container/heap.
func (t *timers) Pop() any {
	last := (*t)[len(*t)-1]
	*t = (*t)[:len(*t)-1]
	return last
}
