package main

import (
	"fmt"
	"strconv"
	"sync"
	"time"
)

const (
	interval = 25 * time.Millisecond // between the messages of one sender
	timeout  = 30 * time.Second
)

func fault(format string, args ...any) {
	fmt.Printf("fault %s %s\n", time.Now().Format("15:04:05.000000"), fmt.Sprintf(format, args...))
}

// A sender sends the numbers 1, 2, 3 and so on.
type sender struct {
	sync.Mutex
	name string
	sent int
}

func (s *sender) count() int {
	s.Lock()
	defer s.Unlock()
	return s.sent
}

func (s *sender) run(stop <-chan struct{}, send func(number int, body []byte) error) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for number := 1; ; number++ {
		select {
		case <-stop:
			return
		case <-ticker.C:
		}
		s.Lock()
		s.sent = number
		s.Unlock()
		if err := send(number, []byte(strconv.Itoa(number))); err != nil {
			fault("%s: sending %d: %v", s.name, number, err)
		}
	}
}

// A flow expects each number of its sender once and in order.
type flow struct {
	sync.Mutex
	name     string
	from     *sender
	highest  int
	received int
	lastAt   time.Time
	gap      time.Duration
}

func (f *flow) receive(body []byte) {
	f.Lock()
	defer f.Unlock()
	number, _ := strconv.Atoi(string(body))
	if number != f.highest+1 {
		fault("%s: got %q after %d", f.name, body, f.highest)
	}
	now := time.Now()
	if f.received > 0 {
		f.gap = max(f.gap, now.Sub(f.lastAt))
	}
	f.highest, f.lastAt = max(f.highest, number), now
	f.received++
}

func (f *flow) reached(number int) bool {
	f.Lock()
	defer f.Unlock()
	return f.highest >= number
}

type flowReport struct {
	Sent     int   `json:"sent"`
	Received int   `json:"received"`
	GapMs    int64 `json:"gap_ms"`
}

func (f *flow) report() flowReport {
	f.Lock()
	defer f.Unlock()
	return flowReport{f.from.count(), f.received, f.gap.Milliseconds()}
}
