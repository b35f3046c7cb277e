package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// So many that a watcher has a value before it is overwritten, unless it has timed out anyway.
const keysPerSender = 2 * int(timeout/interval)

var noRetry = jetstream.WithRetryAttempts(0)

type traffic struct {
	flows   []*flow
	stop    chan struct{}
	senders sync.WaitGroup
}

func (t *traffic) flow(from *sender, receiver string) *flow {
	t.flows = append(t.flows, &flow{name: from.name + " " + receiver, from: from})
	return t.flows[len(t.flows)-1]
}

func (t *traffic) start(from *sender, send func(number int, body []byte) error) {
	t.senders.Add(1)
	go func() {
		defer t.senders.Done()
		from.run(t.stop, send)
	}()
}

// add starts one sender of each kind at `near`, and their receivers at `far`.
func (t *traffic) add(near, far site) {
	publisher, receiver := near.connect("publisher"), far.connect("receiver")
	t.publishSync(t.consumed("SYNC", near, receiver), publisher)
	t.publishAsync(t.consumed("ASYNC", near, receiver), publisher)
	t.publishWithReply(t.consumed("MEMORY", near, receiver), publisher)
	t.putAndWatch(&sender{name: "kv." + near.name}, near.connect("kv"), receiver)
	t.request(&sender{name: "core." + near.name}, publisher, receiver)
}

// consumed returns a sender whose subject is read by a durable and an ordered consumer.
func (t *traffic) consumed(stream string, near site, js jetstream.JetStream) *sender {
	from := &sender{name: stream + "." + near.name}
	ctx := context.Background()
	onError := func(f *flow) jetstream.PullConsumeOpt {
		return jetstream.ConsumeErrHandler(func(_ jetstream.ConsumeContext, err error) { fault("%s: %v", f.name, err) })
	}

	durable := t.flow(from, "durable")
	consumer := must(js.CreateConsumer(ctx, stream, jetstream.ConsumerConfig{Durable: near.name, FilterSubject: from.name}))
	must(consumer.Consume(func(message jetstream.Msg) {
		durable.receive(message.Data())
		if err := message.Ack(); err != nil {
			fault("%s: ack: %v", durable.name, err)
		}
	}, onError(durable)))

	ordered, name := t.flow(from, "ordered"), ""
	consumer = must(js.OrderedConsumer(ctx, stream, jetstream.OrderedConsumerConfig{FilterSubjects: []string{from.name}}))
	must(consumer.Consume(func(message jetstream.Msg) {
		// The library hides a lost or repeated delivery by creating another consumer.
		current := must(message.Metadata()).Consumer
		if name != "" && name != current {
			fault("%s: consumer %s was replaced by %s", ordered.name, name, current)
		}
		name = current
		ordered.receive(message.Data())
	}, onError(ordered)))
	return from
}

func (t *traffic) publishSync(from *sender, js jetstream.JetStream) {
	t.start(from, func(_ int, body []byte) error {
		_, err := js.Publish(context.Background(), from.name, body, noRetry)
		return err
	})
}

func (t *traffic) publishAsync(from *sender, js jetstream.JetStream) {
	futures, acked := make(chan jetstream.PubAckFuture, 4096), t.flow(from, "acks")
	go func() {
		var sequence uint64
		for future := range futures {
			select {
			case ack := <-future.Ok():
				if ack.Sequence <= sequence {
					fault("%s: sequence %d after %d", acked.name, ack.Sequence, sequence)
				}
				sequence = ack.Sequence
				acked.receive(future.Msg().Data)
			case err := <-future.Err():
				fault("%s: message %s: %v", acked.name, future.Msg().Data, err)
			}
		}
	}()
	t.start(from, func(_ int, body []byte) error {
		future, err := js.PublishAsync(from.name, body, noRetry)
		if err == nil {
			futures <- future
		}
		return err
	})
}

// publishWithReply reads the acks itself, because the library ignores a second answer. They may come in any order.
func (t *traffic) publishWithReply(from *sender, js jetstream.JetStream) {
	inbox, acked, answered := nats.NewInbox()+".", t.flow(from, "acks"), map[string]bool{}
	must(js.Conn().Subscribe(inbox+"*", func(answer *nats.Msg) {
		var ack jetstream.PubAck
		if json.Unmarshal(answer.Data, &ack) != nil || ack.Sequence == 0 || answered[answer.Subject] {
			fault("%s: answer %v %s to %s, repeated: %t", acked.name, answer.Header, answer.Data, answer.Subject,
				answered[answer.Subject])
		}
		answered[answer.Subject] = true
		acked.receive([]byte(strconv.Itoa(len(answered))))
	}))
	t.start(from, func(_ int, body []byte) error {
		return js.Conn().PublishRequest(from.name, inbox+string(body), body)
	})
}

// putAndWatch needs a connection `near` that sends nothing else.
func (t *traffic) putAndWatch(from *sender, near, far jetstream.JetStream) {
	ctx, watched := context.Background(), t.flow(from, "watcher")
	watcher := must(must(far.KeyValue(ctx, bucket)).Watch(ctx, from.name+".*"))
	go func() {
		for entry := range watcher.Updates() {
			if entry != nil {
				watched.receive(entry.Value())
			}
		}
		fault("%s: ended", watched.name)
	}()
	store := must(near.KeyValue(ctx, bucket))
	t.start(from, func(number int, body []byte) error {
		// The retries of Put cannot be turned off, only counted.
		before := near.Conn().Stats().OutMsgs
		_, err := store.Put(ctx, fmt.Sprintf("%s.%d", from.name, number%keysPerSender), body)
		if tries := near.Conn().Stats().OutMsgs - before; err == nil && tries != 1 {
			return fmt.Errorf("%d tries", tries)
		}
		return err
	})
}

func (t *traffic) request(from *sender, near, far jetstream.JetStream) {
	served, answered, probe := t.flow(from, "responder"), t.flow(from, "answers"), from.name+".probe"
	must(far.Conn().Subscribe(from.name+".*", func(request *nats.Msg) {
		if request.Subject != probe {
			served.receive(request.Data)
		}
		if err := request.Respond(request.Data); err != nil {
			fault("%s: %v", served.name, err)
		}
	}))
	await("the responder of "+from.name, func() bool {
		_, err := near.Conn().Request(probe, nil, 10*interval)
		return err == nil
	})
	t.start(from, func(_ int, body []byte) error {
		answer, err := near.Conn().Request(from.name+".echo", body, timeout)
		if err == nil {
			answered.receive(answer.Data)
		}
		return err
	})
}

// catchUp waits until each flow has all that was sent so far, and `more` messages.
func (t *traffic) catchUp(more int) {
	due := make([]int, len(t.flows))
	for i, f := range t.flows {
		due[i] = f.from.count() + more
	}
	for i, f := range t.flows {
		await(fmt.Sprintf("message %d of %s", due[i], f.name), func() bool { return f.reached(due[i]) })
	}
}
