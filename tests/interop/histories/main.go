// Command histories records what nats.go clients see of a cluster, and checks it with Porcupine.
//
//	histories record FILE NAME SEED HOST:PORT...   obeys the lines on stdin, see record
//	histories check FILE                           prints a verdict in JSON
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
)

// An operation is one line of a history. Times are nanoseconds of one monotonic clock.
type operation struct {
	Object string `json:"object"` // "log", or a key
	Kind   string `json:"kind"`
	Server int    `json:"server"`
	Call   int64  `json:"call"`
	Return int64  `json:"return"`
	// Values are unique, so each names the write that it came from. A read that finds nothing has none.
	Value    string `json:"value,omitempty"`
	Expected uint64 `json:"expected,omitempty"` // the revision that a swap replaces; 0 creates the key
	// The sequence or revision that was written or read, or that a refusal names as the current one.
	Position uint64  `json:"position,omitempty"`
	Entries  []entry `json:"entries,omitempty"` // of a scan
	Open     bool    `json:"open,omitempty"`    // a write without an answer: it may take effect at any later time
	Refused  bool    `json:"refused,omitempty"`
	Final    bool    `json:"final,omitempty"` // read from the leader after the cluster had healed
}

type entry struct {
	Position uint64 `json:"position"`
	Value    string `json:"value"`
}

// The kinds of operations.
const (
	put      = "put"
	swap     = "swap"
	get      = "get"
	appendTo = "append"
	readAt   = "read"
	readLast = "last"
	scan     = "scan"
	deliver  = "deliver"
	confirm  = "confirm" // the answer to an ack
	drained  = "drained" // the consumer says that nothing is left
)

func load(path string) ([]operation, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var history []operation
	for decoder := json.NewDecoder(file); ; {
		var op operation
		if err := decoder.Decode(&op); err == io.EOF {
			return history, nil
		} else if err != nil {
			return nil, err
		}
		history = append(history, op)
	}
}

// record creates a stream, a consumer and a bucket. It answers that, and then each command, with a line:
// "ok", perhaps followed by a result, or "failed" and the reason.
//
//	work            starts the clients
//	leader log|kv   names the leader, if one answers
//	settle          stops the clients, reads every replica and drains the consumer
//	delete          removes the stream and the bucket
func record(path, name string, seed uint64, addresses []string) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	defer file.Close()
	w := newWorkload(file, name, seed)
	answer := func(result string, err error) {
		if err != nil {
			fmt.Println("failed", strings.ReplaceAll(err.Error(), "\n", " "))
		} else {
			fmt.Println("ok", result)
		}
	}
	answer("", w.create(addresses))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		switch lines.Text() {
		case "work":
			w.start()
			answer("", nil)
		case "leader log":
			answer(w.anyLeader(w.logName()), nil)
		case "leader kv":
			answer(w.anyLeader(w.bucketStream()), nil)
		case "settle":
			answer("", w.settle())
		case "delete":
			answer("", w.delete())
		default:
			return fmt.Errorf("unknown command %q", lines.Text())
		}
	}
	w.stop()
	return nil
}

func run(args []string) error {
	switch {
	case len(args) == 2 && args[0] == "check":
		history, err := load(args[1])
		if err != nil {
			return err
		}
		return json.NewEncoder(os.Stdout).Encode(check(history))
	case len(args) > 4 && args[0] == "record":
		seed, err := strconv.ParseUint(args[3], 10, 64)
		if err != nil {
			return err
		}
		return record(args[1], args[2], seed, args[4:])
	}
	return errors.New("usage: histories record FILE NAME SEED HOST:PORT... | histories check FILE")
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
}
