package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	logObject    = "log"
	consumerName = "reader"
	timeout      = time.Second // of one request under faults
	keyPace      = 100 * time.Millisecond
	logPace      = 200 * time.Millisecond
	activeKeys   = 3
	// A key can be created only once, so a new one replaces the oldest after this many operations.
	operationsPerKey = 300
)

// A client stays with one server, so that a member that is cut off is still asked.
type client struct {
	index    int
	conn     *nats.Conn
	js       jetstream.JetStream
	log      jetstream.Stream
	bucket   jetstream.KeyValue
	consumer jetstream.Consumer
}

type fixedDialer string

func (d fixedDialer) Dial(network, _ string) (net.Conn, error) {
	return net.DialTimeout(network, string(d), timeout)
}

type workload struct {
	name    string
	began   time.Time
	dice    *rand.Rand
	clients []*client

	values, keyOperations, lastSequence atomic.Uint64
	revisions                           sync.Map // the latest that any client saw, by key

	writing sync.Mutex
	history *json.Encoder

	stopping atomic.Bool
	running  sync.WaitGroup
}

func newWorkload(history io.Writer, name string, seed uint64) *workload {
	return &workload{name: name, began: time.Now(), dice: rand.New(rand.NewPCG(seed, 0)), history: json.NewEncoder(history)}
}

func (w *workload) logName() string      { return "LOG_" + w.name }
func (w *workload) logSubject() string   { return "log." + w.name }
func (w *workload) bucketStream() string { return "KV_" + w.name }
func (w *workload) newValue() string     { return fmt.Sprint("v", w.values.Add(1)) }
func keyName(number uint64) string       { return fmt.Sprint("k", number) }

func (w *workload) begin(c *client, object, kind string) operation {
	return operation{Object: object, Kind: kind, Server: c.index + 1, Call: int64(time.Since(w.began))}
}

func (w *workload) finish(op operation) {
	op.Return = int64(time.Since(w.began))
	w.writing.Lock()
	defer w.writing.Unlock()
	if err := w.history.Encode(op); err != nil {
		panic(err)
	}
}

// payload pads a value. Some messages span several pages, so that a power cut can tear them.
func payload(value string) []byte {
	sum := crc32.ChecksumIEEE([]byte(value))
	repeats := sum % 64
	if sum>>8%32 == 0 {
		repeats *= 64
	}
	return fmt.Appendf(nil, "%s %s", value, strings.Repeat(fmt.Sprintf("%08x", sum), int(repeats)))
}

// valueOf turns a changed payload into a value that nobody wrote, which no model accepts.
func valueOf(data []byte) string {
	value, _, _ := bytes.Cut(data, []byte(" "))
	if !bytes.Equal(data, payload(string(value))) {
		return fmt.Sprintf("damaged %.20q", data)
	}
	return string(value)
}

func (w *workload) start() {
	w.stopping.Store(false)
	for _, c := range w.clients {
		w.repeat(c, keyPace, w.useKey)
		w.repeat(c, keyPace, w.getKey) // readers of their own go on while the writers wait
		w.repeat(c, logPace, w.appendToLog)
		w.repeat(c, logPace, w.readLog)
		w.repeat(c, logPace, w.consume)
	}
}

func (w *workload) stop() {
	w.stopping.Store(true)
	w.running.Wait()
}

func (w *workload) repeat(c *client, pace time.Duration, step func(context.Context, *client, *rand.Rand)) {
	dice := rand.New(rand.NewPCG(w.dice.Uint64(), 0))
	w.running.Add(1)
	go func() {
		defer w.running.Done()
		for !w.stopping.Load() {
			// Operations start on common beats, because at this rate they would otherwise rarely overlap.
			time.Sleep(pace - time.Since(w.began)%pace + time.Duration(dice.Int64N(int64(2*time.Millisecond))))
			if c.conn.IsConnected() {
				ctx, cancel := context.WithTimeout(context.Background(), timeout)
				step(ctx, c, dice)
				cancel()
			}
		}
	}()
}

func (w *workload) pickKey(dice *rand.Rand) string {
	return keyName(w.keyOperations.Add(1)/operationsPerKey + dice.Uint64N(activeKeys))
}

func (w *workload) getKey(ctx context.Context, c *client, dice *rand.Rand) {
	op := w.begin(c, w.pickKey(dice), get)
	found, err := c.bucket.Get(ctx, op.Object)
	if err == nil {
		op.Position, op.Value = found.Revision(), valueOf(found.Value())
		w.revisions.Store(op.Object, op.Position)
	} else if !errors.Is(err, jetstream.ErrKeyNotFound) {
		return // a read without an answer says nothing
	}
	w.finish(op)
}

func (w *workload) useKey(ctx context.Context, c *client, dice *rand.Rand) {
	op := w.begin(c, w.pickKey(dice), swap)
	op.Value = w.newValue()
	revision, known := w.revisions.Load(op.Object)
	var err error
	switch choice := dice.IntN(10); {
	case !known || choice == 0:
		op.Position, err = c.bucket.Create(ctx, op.Object, payload(op.Value))
	case choice < 4:
		op.Kind = put
		op.Position, err = c.bucket.Put(ctx, op.Object, payload(op.Value))
	default:
		op.Expected = revision.(uint64)
		op.Position, err = c.bucket.Update(ctx, op.Object, payload(op.Value), op.Expected)
	}
	var refusal *jetstream.APIError
	if err == nil {
		w.revisions.Store(op.Object, op.Position)
	} else if errors.As(err, &refusal) && refusal.ErrorCode == jetstream.JSErrCodeStreamWrongLastSequence {
		_, err = fmt.Sscanf(refusal.Description, "wrong last sequence: %d", &op.Position)
		op.Refused = err == nil
	}
	op.Open = err != nil
	w.finish(op)
}

// appendToLog sends half of its messages with an id, and repeats those: they must still be stored once.
func (w *workload) appendToLog(_ context.Context, c *client, dice *rand.Rand) {
	op := w.begin(c, logObject, appendTo)
	op.Value, op.Open = w.newValue(), true
	tries, options := 1, []jetstream.PublishOpt{}
	if dice.IntN(2) == 0 {
		tries, options = 4, append(options, jetstream.WithMsgID(op.Value))
	}
	for ; tries > 0 && op.Open; tries-- {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		if ack, err := c.js.Publish(ctx, w.logSubject(), payload(op.Value), options...); err == nil {
			op.Position, op.Open = ack.Sequence, false
			w.lastSequence.Store(ack.Sequence)
		}
		cancel()
	}
	w.finish(op)
}

func (w *workload) readLog(ctx context.Context, c *client, dice *rand.Rand) {
	op := w.begin(c, logObject, readAt)
	last := w.lastSequence.Load()
	var found *jetstream.RawStreamMsg
	var err error
	switch dice.IntN(3) {
	case 0:
		op.Kind = readLast
		found, err = c.log.GetLastMsgForSubject(ctx, w.logSubject())
	case 1:
		op.Position = max(last, 1) + dice.Uint64N(2)
		found, err = c.log.GetMsg(ctx, op.Position)
	default:
		op.Position = 1 + dice.Uint64N(last+1)
		found, err = c.log.GetMsg(ctx, op.Position)
	}
	if err == nil {
		op.Value = valueOf(found.Data)
		if op.Kind == readLast {
			op.Position = found.Sequence
		}
	} else if !errors.Is(err, jetstream.ErrMsgNotFound) {
		return
	}
	w.finish(op)
}

// consume pulls once. Each pull has its own inbox, so a delivery was decided after that pull began.
func (w *workload) consume(_ context.Context, c *client, _ *rand.Rand) {
	op := w.begin(c, logObject, deliver)
	batch, err := c.consumer.Fetch(10, jetstream.FetchMaxWait(timeout/4))
	if err != nil {
		return
	}
	var acks sync.WaitGroup
	defer acks.Wait()
	for message := range batch.Messages() {
		metadata, err := message.Metadata()
		if err != nil {
			continue
		}
		op.Position, op.Value = metadata.Sequence.Stream, valueOf(message.Data())
		w.finish(op)
		ack := w.begin(c, logObject, confirm)
		ack.Position = op.Position
		acks.Add(1)
		go func() {
			defer acks.Done()
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			defer cancel()
			if message.DoubleAck(ctx) == nil {
				w.finish(ack)
			}
		}()
	}
}
