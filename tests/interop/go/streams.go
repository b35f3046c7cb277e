// `streams URL [DOMAIN]`: uses JetStream and prints what it sees, for ../test_stream_clients.py.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const streamsWait = 30 * time.Second

func sure[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func streams(url string) {
	nc := sure(nats.Connect(url, nats.Timeout(streamsWait)))
	defer nc.Close()
	if len(os.Args) > 3 {
		useStream(sure(jetstream.NewWithDomain(nc, os.Args[3])))
		useBuckets(sure(nc.JetStream(nats.MaxWait(streamsWait), nats.Domain(os.Args[3]))))
		return
	}
	useStream(sure(jetstream.New(nc)))
	// The older API; the `nats` command covers the newer one.
	useBuckets(sure(nc.JetStream(nats.MaxWait(streamsWait))))
}

func fetchThree(consumer jetstream.Consumer, take func(jetstream.Msg)) {
	batch := sure(consumer.Fetch(3))
	for message := range batch.Messages() {
		take(message)
	}
	if err := batch.Error(); err != nil {
		fmt.Print(" fetch failed: ", err)
	}
}

func useStream(js jetstream.JetStream) {
	ctx, cancel := context.WithTimeout(context.Background(), 4*streamsWait)
	defer cancel()
	stream := sure(js.CreateStream(ctx, jetstream.StreamConfig{Name: "S", Subjects: []string{"s.>"}}))
	publish := func(body string) uint64 {
		return sure(js.Publish(ctx, "s.a", []byte(body), jetstream.WithMsgID(body))).Sequence
	}
	fmt.Println("published", publish("m1"), publish("m2"), publish("m3"))
	fmt.Println("duplicate", publish("m2"))

	consumer := sure(stream.CreateOrUpdateConsumer(ctx, jetstream.ConsumerConfig{Durable: "c"}))
	fmt.Print("pulled")
	fetchThree(consumer, func(message jetstream.Msg) {
		fmt.Printf(" %s", sure(message.Data(), message.DoubleAck(ctx)))
	})
	fmt.Println("\nfloor", sure(consumer.Info(ctx)).AckFloor.Stream)

	ordered := sure(stream.OrderedConsumer(ctx, jetstream.OrderedConsumerConfig{}))
	fmt.Print("ordered")
	fetchThree(ordered, func(message jetstream.Msg) { fmt.Printf(" %s", message.Data()) })
	fmt.Println()
}

func useBuckets(js nats.JetStreamContext) {
	kv := sure(js.CreateKeyValue(&nats.KeyValueConfig{Bucket: "K", History: 5}))
	sure(kv.Update("k", []byte("two"), sure(kv.PutString("k", "one"))))
	entry := sure(kv.Get("k"))
	fmt.Println("value", string(entry.Value()), entry.Revision())
	if _, err := kv.Update("k", []byte("three"), 1); errors.Is(err, nats.ErrKeyExists) {
		fmt.Println("stale refused")
	}
	fmt.Print("history")
	for _, old := range sure(kv.History("k")) {
		fmt.Printf(" %s", old.Value())
	}
	fmt.Println()

	store := sure(js.CreateObjectStore(&nats.ObjectStoreConfig{Bucket: "O"}))
	data := bytes.Repeat([]byte("abc"), 100000)
	info := sure(store.PutBytes("o", data))
	if bytes.Equal(sure(store.GetBytes("o")), data) {
		fmt.Println("object", info.Size, info.Chunks, "intact")
	}
}
