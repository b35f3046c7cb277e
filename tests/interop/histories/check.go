package main

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

const checkLimit = 2 * time.Minute

type verdict struct {
	Counts   map[string]int `json:"counts"`
	Rejected []rejection    `json:"rejected"`
}

type rejection struct {
	Object string `json:"object"`
	// "reads": the writes and the final reads alone are linearizable, so no acknowledged write was lost.
	// "writes": not even those are. "deliveries": of the consumer. "undecided": the check took too long.
	Fault string `json:"fault"`
	// The operation that returned first among those that the longest linearization leaves out.
	Stuck *operation `json:"stuck,omitempty"`
}

func timed(history []operation) []porcupine.Operation {
	all := []porcupine.Operation{{Input: &operation{Kind: end}, Call: math.MaxInt64 - 2, Return: math.MaxInt64 - 1}}
	for i := range history {
		op := porcupine.Operation{Input: &history[i], Call: history[i].Call, Return: history[i].Return}
		if history[i].Open {
			op.Return = math.MaxInt64
		}
		all = append(all, op)
	}
	return all
}

func stuckAt(model porcupine.Model, all []porcupine.Operation) *operation {
	_, info := porcupine.CheckOperationsVerbose(model, all, checkLimit)
	var longest []int
	for _, one := range info.PartialLinearizations()[0] {
		if len(one) > len(longest) {
			longest = one
		}
	}
	placed := make([]bool, len(all))
	for _, i := range longest {
		placed[i] = true
	}
	var first *porcupine.Operation
	for i := range all {
		if !placed[i] && (first == nil || all[i].Return < first.Return) {
			first = &all[i]
		}
	}
	if first == nil {
		return nil
	}
	stuck := *first.Input.(*operation)
	stuck.Entries = nil // too long for a report
	return &stuck
}

// keepsWrites checks only the writes and the final reads. The other reads still tell the model
// which positions open writes took.
func keepsWrites(modelOf func([]operation) porcupine.Model, history []operation) bool {
	history = slices.DeleteFunc(slices.Clone(history), func(op operation) bool { return op.Refused })
	model := modelOf(history)
	history = slices.DeleteFunc(history, func(op operation) bool {
		return !op.Final && op.Kind != put && op.Kind != swap && op.Kind != appendTo
	})
	return porcupine.CheckOperationsTimeout(model, timed(history), checkLimit) == porcupine.Ok
}

func (v *verdict) judge(object string, modelOf func([]operation) porcupine.Model, history []operation, fault string) {
	model, all := modelOf(history), timed(history)
	switch porcupine.CheckOperationsTimeout(model, all, checkLimit) {
	case porcupine.Unknown:
		v.Rejected = append(v.Rejected, rejection{Object: object, Fault: "undecided"})
	case porcupine.Illegal:
		if fault == "writes" && keepsWrites(modelOf, history) {
			fault = "reads"
		}
		v.Rejected = append(v.Rejected, rejection{object, fault, stuckAt(model, all)})
	}
}

// check judges each key, the log, and each message of the consumer separately: linearizability is local.
func check(history []operation) verdict {
	v := verdict{Counts: map[string]int{}, Rejected: []rejection{}}
	objects, messages := map[string][]operation{}, map[uint64][]operation{}
	stored := map[uint64]bool{}
	for _, op := range history {
		switch {
		case op.Open:
			v.Counts["open"]++
		case op.Refused:
			v.Counts["refused"]++
		default:
			v.Counts[op.Kind]++
		}
		for _, e := range op.Entries {
			stored[e.Position] = true
		}
		switch op.Kind {
		case drained:
			for position := range stored {
				messages[position] = append(messages[position], op)
			}
			clear(stored)
		case confirm:
			messages[op.Position] = append(messages[op.Position], op)
		case deliver:
			messages[op.Position] = append(messages[op.Position], op)
			// A log keeps what it has, so this read fits at its return if it fits at all. Otherwise the
			// messages of a batch would be concurrent, and Porcupine would try all their subsets.
			op.Call = op.Return
			fallthrough
		default:
			objects[op.Object] = append(objects[op.Object], op)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		if name == logObject {
			v.judge(name, logModel, objects[name], "writes")
		} else {
			v.judge(name, registerModel, objects[name], "writes")
		}
	}
	for _, position := range slices.Sorted(maps.Keys(messages)) {
		v.judge(fmt.Sprint("message ", position), deliveryModel, messages[position], "deliveries")
	}
	return v
}
