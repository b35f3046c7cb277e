// Checked load from connections that must not end, with nats.go. See ../../README.md for what it prints.
package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	maxWait = 30 * time.Second
	tick    = 5 * time.Millisecond
	burst   = 5
	window  = 500 // messages of a flow that may be on their way
)

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
}

func dial(url string) *nats.Conn {
	nc, err := nats.Connect(url, nats.NoReconnect(), nats.Timeout(maxWait),
		nats.ClosedHandler(func(nc *nats.Conn) { must(fmt.Errorf("disconnected from %s: %v", url, nc.LastError())) }),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { must(err) }))
	must(err)
	return nc
}

// body is sometimes larger than the buffers of a connection, so that an upgrade finds a part of it.
func body(number int) []byte {
	size := number * 37 % 200
	if number%500 == 0 {
		size = 100_000
	}
	return append(fmt.Appendf(nil, "%d ", number), bytes.Repeat([]byte{byte('a' + number%26)}, size)...)
}

type counts struct {
	Sent       int `json:"sent"`
	Complete   int `json:"complete"` // all numbers up to this one have come
	Missing    int `json:"missing"`
	Duplicated int `json:"duplicated"`
	Reordered  int `json:"reordered"`
	Retried    int `json:"retried"`
}

// flow is a series of numbered messages, each of which one receiver should get.
type flow struct {
	sync.Mutex
	counts
	subject string
	early   map[int]bool
	last    map[int]int // by receiver
}

var flows = map[string]*flow{}

func newFlow(name, kind string) *flow {
	flows[kind] = &flow{subject: name + "." + kind, early: map[int]bool{}, last: map[int]int{}}
	return flows[kind]
}

func (f *flow) now() counts {
	f.Lock()
	defer f.Unlock()
	return f.counts
}

func (f *flow) came(receiver int, data []byte) {
	head, _, _ := bytes.Cut(data, []byte(" "))
	number, _ := strconv.Atoi(string(head))
	if !bytes.Equal(data, body(number)) {
		must(fmt.Errorf("%s: a damaged message: %.40q", f.subject, data))
	}
	f.Lock()
	defer f.Unlock()
	if number <= f.Complete || f.early[number] {
		f.Duplicated++
		return
	}
	if number < f.last[receiver] {
		f.Reordered++
	}
	f.last[receiver], f.early[number] = number, true
	for ; f.early[f.Complete+1]; f.Complete++ {
		delete(f.early, f.Complete+1)
	}
}

// run calls send with the first of the next `count` numbers, for ever.
func (f *flow) run(count int, send func(first int)) {
	for range time.Tick(tick) {
		if now := f.now(); now.Sent-now.Complete < window {
			f.Lock()
			f.Sent += count
			f.Unlock()
			send(now.Sent + 1)
		}
	}
}

func (f *flow) subscribe(queue string, receivers ...*nats.Conn) *flow {
	for i, nc := range receivers {
		_, err := nc.QueueSubscribe(f.subject, queue, func(m *nats.Msg) {
			f.came(i, m.Data)
			if m.Reply != "" {
				must(m.Respond(m.Data))
			}
		})
		must(err)
		must(nc.FlushTimeout(maxWait))
	}
	return f
}

func (f *flow) publish(nc *nats.Conn) {
	f.run(burst, func(first int) {
		for number := first; number < first+burst; number++ {
			must(nc.Publish(f.subject, body(number)))
		}
	})
}

func (f *flow) request(nc *nats.Conn) {
	f.run(1, func(number int) {
		reply, err := nc.Request(f.subject, body(number), maxWait)
		if err != nil || !bytes.Equal(reply.Data, body(number)) {
			must(fmt.Errorf("%s: no right reply to %d: %v", f.subject, number, err))
		}
	})
}

// store publishes to a stream and pulls from its consumer C. With `retries` one message is in flight, so that a
// repeated one keeps its place.
func (f *flow) store(publisher, reader *nats.Conn, stream string, retries bool) {
	js, err := jetstream.New(reader)
	must(err)
	ctx, cancel := context.WithTimeout(context.Background(), maxWait)
	defer cancel()
	consumer, err := js.Consumer(ctx, stream, "C")
	must(err)
	count, timeout, expiry := burst, maxWait, 2*maxWait
	if retries {
		count, timeout, expiry = 1, time.Second, 2*time.Second
	}
	_, err = consumer.Consume(func(m jetstream.Msg) {
		f.came(0, m.Data())
		must(m.Ack())
	}, jetstream.PullExpiry(expiry), jetstream.PullMaxMessages(50))
	must(err)
	js, err = jetstream.New(publisher, jetstream.WithPublishAsyncTimeout(timeout))
	must(err)
	send := func(number int) jetstream.PubAckFuture {
		future, err := js.PublishAsync(f.subject, body(number), jetstream.WithMsgID(strconv.Itoa(number)),
			jetstream.WithRetryAttempts(0))
		must(err)
		return future
	}
	confirm := func(number int, future jetstream.PubAckFuture) {
		for {
			select {
			case ack := <-future.Ok():
				if ack.Sequence != uint64(number) {
					must(fmt.Errorf("%s: %d was stored as %d", f.subject, number, ack.Sequence))
				}
				return
			case err := <-future.Err():
				if !retries {
					must(fmt.Errorf("%s: %d was not acknowledged: %w", f.subject, number, err))
				}
				f.Lock()
				f.Retried++
				f.Unlock()
				time.Sleep(10 * tick)
				future = send(number)
			}
		}
	}
	go f.run(count, func(first int) {
		futures := make([]jetstream.PubAckFuture, count)
		for i := range futures {
			futures[i] = send(first + i)
		}
		for i, future := range futures {
			confirm(first+i, future)
		}
	})
}

// awaitInterest returns when the server of `from` knows all subscriptions that the server of `to` has had so far.
func awaitInterest(from, to *nats.Conn) {
	subject := nats.NewInbox()
	_, err := to.Subscribe(subject, func(m *nats.Msg) { must(m.Respond(nil)) })
	must(err)
	for range time.Tick(tick) {
		if _, err := from.Request(subject, nil, time.Second); err == nil {
			return
		}
	}
}

// report waits until each flow has delivered all that it has sent, and some more.
func report() []byte {
	goals, all, deadline := map[string]int{}, map[string]counts{}, time.Now().Add(maxWait)
	for kind, f := range flows {
		goals[kind] = f.now().Sent + burst
	}
	for kind, f := range flows {
		for f.now().Complete < goals[kind] && time.Now().Before(deadline) {
			time.Sleep(tick)
		}
		now := f.now()
		now.Missing = max(0, goals[kind]-now.Complete)
		all[kind] = now
	}
	text, err := json.Marshal(all)
	must(err)
	return text
}

func main() {
	if len(os.Args) != 5 {
		must(fmt.Errorf("usage: steady NAME NEAR_URL FAR_URL once|retry"))
	}
	name, near, far := os.Args[1], os.Args[2], os.Args[3]
	sender, here, there := dial(near), dial(near), dial(far)
	published := []*flow{
		newFlow(name, "near").subscribe("", here),
		newFlow(name, "far").subscribe("", there),
		newFlow(name, "queue").subscribe("workers", here, there),
	}
	requests := newFlow(name, "requests").subscribe("", there)
	awaitInterest(sender, there)
	for _, f := range published {
		go f.publish(sender)
	}
	go requests.request(sender)
	for _, storage := range []string{"file", "memory"} {
		newFlow(name, storage).store(dial(near), there, name+"_"+storage, os.Args[4] == "retry")
	}
	for number, stdin := 1, bufio.NewScanner(os.Stdin); stdin.Scan(); number++ {
		fmt.Printf("report %d %s\n", number, report())
	}
}
