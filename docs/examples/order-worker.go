// Four workers for the consumer "work" of the stream ORDERS. They end when it has nothing left.
// Nothing here knows about keys or dead letters. The arguments are the accepted currencies:
//
//	order-worker EUR USD
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func handle(msg jetstream.Msg) {
	event := string(msg.Data())
	if event == "created" {
		// Slow, so that later events would overtake it if the server let them.
		time.Sleep(200 * time.Millisecond)
	}
	if currency, isPayment := strings.CutPrefix(event, "paid "); isPayment && !slices.Contains(os.Args[1:], currency) {
		fmt.Println(msg.Subject(), event, "FAILED")
		check(msg.NakWithDelay(100 * time.Millisecond))
		return
	}
	fmt.Println(msg.Subject(), event)
	check(msg.Ack())
}

func main() {
	ctx := context.Background()
	nc, err := nats.Connect(os.Getenv("NATS_URL"))
	check(err)
	defer nc.Close()
	js, err := jetstream.New(nc)
	check(err)
	consumer, err := js.Consumer(ctx, "ORDERS", "work")
	check(err)

	for range 4 {
		// A message that waits in a worker's buffer keeps its key busy, and its ack_wait runs.
		worker, err := consumer.Consume(handle, jetstream.PullMaxMessages(1))
		check(err)
		defer worker.Stop()
	}
	for {
		info, err := consumer.Info(ctx)
		check(err)
		if info.NumPending == 0 && info.NumAckPending == 0 {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
