package main

import (
	"maps"
	"slices"

	"github.com/anishathalye/porcupine"
)

// The last operation of each history. Open writes that never took effect are placed after it.
const end = "end"

// positions is what a history as a whole says about the sequences or revisions of one object.
//
// Each open write doubles the orders that Porcupine may have to try. Positions only grow, so the
// writes must take them in ascending order, and the models reject any other order at its first step.
type positions struct {
	sorted  []uint64
	ofValue map[string]uint64
	unnamed map[uint64]bool // known only from refusals, which do not tell the value
}

func positionsOf(history []operation) positions {
	p := positions{ofValue: map[string]uint64{}, unnamed: map[uint64]bool{}}
	all := map[uint64]bool{}
	note := func(position uint64, value string) {
		if position != 0 && value != "" && p.ofValue[value] == 0 {
			p.ofValue[value] = position
			all[position] = true
		}
	}
	for _, op := range history {
		if !op.Refused {
			note(op.Position, op.Value)
		}
		for _, e := range op.Entries {
			note(e.Position, e.Value)
		}
	}
	for _, op := range history {
		if op.Refused && op.Position != 0 && !all[op.Position] {
			all[op.Position], p.unnamed[op.Position] = true, true
		}
	}
	p.sorted = slices.Sorted(maps.Keys(all))
	return p
}

// take returns the position of a write that follows the one at last, if it can be the next.
func (p positions) take(op *operation, last uint64) (uint64, bool) {
	at, _ := slices.BinarySearch(p.sorted, last+1)
	if at == len(p.sorted) {
		return 0, false
	}
	next := p.sorted[at]
	if !op.Open {
		return next, op.Position == next
	}
	if seen, ok := p.ofValue[op.Value]; ok {
		return next, seen == next
	}
	return next, p.unnamed[next]
}

func (p positions) mayBeLost(op *operation) bool {
	return op.Open && p.ofValue[op.Value] == 0
}

// registerModel is one key: a value with a revision, which a swap compares.
func registerModel(history []operation) porcupine.Model {
	type register struct {
		entry
		ended bool
	}
	p := positionsOf(history)
	return porcupine.Model{
		Init: func() any { return register{} },
		Step: func(state, input, _ any) (bool, any) {
			now, op := state.(register), input.(*operation)
			switch {
			case op.Kind == end:
				return true, register{ended: true}
			case now.ended:
				return p.mayBeLost(op), now
			case op.Kind == get:
				return now.entry == entry{op.Position, op.Value}, now
			case op.Refused:
				return now.Position == op.Position && now.Position != op.Expected, now
			case op.Kind == swap && now.Position != op.Expected:
				return false, now
			}
			position, ok := p.take(op, now.Position)
			return ok, register{entry: entry{position, op.Value}}
		},
	}
}

// A link is the end of a log. Logs share their beginnings, so that a step copies nothing.
type link struct {
	entry
	before *link
}

func (l *link) valueAt(position uint64) string {
	for l.Position > position {
		l = l.before
	}
	if l.Position != position {
		return ""
	}
	return l.Value
}

func (l *link) holds(entries []entry) bool {
	for _, e := range slices.Backward(entries) {
		if l.before == nil || l.entry != e {
			return false
		}
		l = l.before
	}
	return l.before == nil
}

// logModel is one stream, to which messages are only appended.
func logModel(history []operation) porcupine.Model {
	p := positionsOf(history)
	empty, ended := &link{}, &link{}
	return porcupine.Model{
		Init: func() any { return empty },
		Step: func(state, input, _ any) (bool, any) {
			now, op := state.(*link), input.(*operation)
			switch {
			case op.Kind == end:
				return true, ended
			case now == ended:
				return p.mayBeLost(op), now
			case op.Kind == readAt || op.Kind == deliver:
				return now.valueAt(op.Position) == op.Value, now
			case op.Kind == readLast:
				return now.entry == entry{op.Position, op.Value}, now
			case op.Kind == scan:
				return now.holds(op.Entries), now
			}
			position, ok := p.take(op, now.Position)
			return ok, &link{entry{position, op.Value}, now}
		},
		Equal: func(first, second any) bool {
			a, b := first.(*link), second.(*link)
			for a != b && a.before != nil && b.before != nil && a.entry == b.entry {
				a, b = a.before, b.before
			}
			return a == b
		},
	}
}

// deliveryModel is one message of the consumer: it comes at least once, and never after a confirmed ack.
func deliveryModel([]operation) porcupine.Model {
	type message struct{ delivered, confirmed bool }
	return porcupine.Model{
		Init: func() any { return message{} },
		Step: func(state, input, _ any) (bool, any) {
			now := state.(message)
			switch input.(*operation).Kind {
			case deliver:
				return !now.confirmed, message{delivered: true}
			case confirm:
				return now.delivered, message{delivered: true, confirmed: true}
			case drained:
				return now.delivered, now
			}
			return true, now
		},
	}
}
