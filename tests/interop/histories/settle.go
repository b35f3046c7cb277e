package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	patience      = 90 * time.Second // for whatever must happen at some time
	calmTimeout   = 5 * time.Second  // of one request while there is no fault
	readsInFlight = 16
)

func eventually(what string, attempt func(context.Context) error) error {
	for deadline := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(context.Background(), calmTimeout)
		err := attempt(ctx)
		cancel()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s: not within %v: %w", what, patience, err)
		}
	}
}

func (w *workload) create(addresses []string) error {
	for index, address := range addresses {
		c := &client{index: index}
		var err error
		// Without a buffer, nothing is sent long after its caller has given up.
		c.conn, err = nats.Connect(address, nats.SetCustomDialer(fixedDialer(address)), nats.MaxReconnects(-1),
			nats.ReconnectWait(100*time.Millisecond), nats.ReconnectBufSize(-1), nats.RetryOnFailedConnect(true))
		if err != nil {
			return err
		}
		if c.js, err = jetstream.New(c.conn); err != nil {
			return err
		}
		if err := eventually("creating the streams", func(ctx context.Context) error {
			return w.open(ctx, c, len(addresses))
		}); err != nil {
			return err
		}
		w.clients = append(w.clients, c)
	}
	return nil
}

func (w *workload) open(ctx context.Context, c *client, replicas int) (err error) {
	c.log, err = c.js.CreateStream(ctx, jetstream.StreamConfig{
		Name: w.logName(), Subjects: []string{w.logSubject()}, Replicas: replicas, Duplicates: time.Hour})
	if err != nil {
		return err
	}
	c.consumer, err = c.log.CreateConsumer(ctx, jetstream.ConsumerConfig{
		Durable: consumerName, AckPolicy: jetstream.AckExplicitPolicy, AckWait: 2 * time.Second})
	if err != nil {
		return err
	}
	c.bucket, err = c.js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: w.name, Replicas: replicas})
	return err
}

func (w *workload) delete() error {
	return eventually("deleting the streams", func(ctx context.Context) error {
		for _, name := range []string{w.logName(), w.bucketStream()} {
			if err := w.clients[0].js.DeleteStream(ctx, name); err != nil && !errors.Is(err, jetstream.ErrStreamNotFound) {
				return err
			}
		}
		return nil
	})
}

type answer struct {
	Error   *jetstream.APIError
	State   jetstream.StreamState
	Cluster jetstream.ClusterInfo
	Message struct {
		Seq  uint64
		Data []byte
	}
}

// ask goes to the API itself: nats.go has no call for a step-down, and prefers direct gets to the leader.
func (c *client) ask(wait time.Duration, subject, request string) (answer, error) {
	var a answer
	reply, err := c.conn.Request("$JS.API.STREAM."+subject, []byte(request), wait)
	if err == nil {
		err = json.Unmarshal(reply.Data, &a)
	}
	if err == nil && a.Error != nil {
		err = a.Error
	}
	return a, err
}

// stored returns the zero entry if there is no such message.
func (c *client) stored(stream, request string) (entry, error) {
	a, err := c.ask(calmTimeout, "MSG.GET."+stream, request)
	if a.Error != nil && a.Error.ErrorCode == jetstream.JSErrCodeMessageNotFound {
		return entry{}, nil
	}
	return entry{a.Message.Seq, valueOf(a.Message.Data)}, err
}

func (w *workload) anyLeader(stream string) string {
	for _, c := range w.clients {
		if a, err := c.ask(timeout/4, "INFO."+stream, ""); err == nil && a.Cluster.Leader != "" {
			return a.Cluster.Leader
		}
	}
	return ""
}

// lead succeeds if the client's server leads the stream and all replicas are current; otherwise it works towards that.
func (w *workload) lead(c *client, stream string) (answer, error) {
	a, err := c.ask(timeout, "INFO."+stream, "")
	if err != nil {
		return a, err
	}
	behind := func(peer *jetstream.PeerInfo) bool { return !peer.Current }
	if len(a.Cluster.Replicas) != len(w.clients)-1 || slices.ContainsFunc(a.Cluster.Replicas, behind) {
		group, _ := json.Marshal(a.Cluster)
		return a, fmt.Errorf("not all replicas are current: %s", group)
	}
	if name := c.conn.ConnectedServerName(); a.Cluster.Leader != name {
		_, err := c.ask(timeout, "LEADER.STEPDOWN."+stream, fmt.Sprintf(`{"placement":{"preferred":%q}}`, name))
		return a, errors.Join(fmt.Errorf("the leader is %q", a.Cluster.Leader), err)
	}
	return a, nil
}

func (w *workload) scanLog(c *client) error {
	op := w.begin(c, logObject, scan)
	info, err := w.lead(c, w.logName())
	if err != nil {
		return err
	}
	entries, errs := make([]entry, info.State.LastSeq), make([]error, readsInFlight)
	var readers sync.WaitGroup
	for reader := range readsInFlight {
		readers.Add(1)
		go func() {
			defer readers.Done()
			for at := reader; at < len(entries) && errs[reader] == nil; at += readsInFlight {
				entries[at], errs[reader] = c.stored(w.logName(), fmt.Sprintf(`{"seq":%d}`, at+1))
			}
		}()
	}
	readers.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	op.Entries, op.Final = slices.DeleteFunc(entries, func(e entry) bool { return e == entry{} }), true
	w.finish(op)
	return nil
}

func (w *workload) scanBucket(c *client) error {
	if _, err := w.lead(c, w.bucketStream()); err != nil {
		return err
	}
	for number := range w.keyOperations.Load()/operationsPerKey + activeKeys {
		op := w.begin(c, keyName(number), get)
		found, err := c.stored(w.bucketStream(), fmt.Sprintf(`{"last_by_subj":"$KV.%s.%s"}`, w.name, op.Object))
		if err != nil {
			return err
		}
		op.Position, op.Value, op.Final = found.Position, found.Value, true
		w.finish(op)
	}
	return nil
}

func (w *workload) drain(ctx context.Context) error {
	c := w.clients[0]
	op := w.begin(c, logObject, drained)
	info, err := c.consumer.Info(ctx)
	if err != nil {
		return err
	}
	if left := info.NumPending + uint64(info.NumAckPending); left > 0 {
		for range min(left/10+1, 50) {
			w.consume(ctx, c, nil)
		}
		return fmt.Errorf("%d messages are left", left)
	}
	w.finish(op)
	return nil
}

// settle makes each server the leader in turn and reads all that it has, so that a bad copy cannot hide.
func (w *workload) settle() error {
	w.stop()
	for _, c := range w.clients {
		for stream, read := range map[string]func(*client) error{w.logName(): w.scanLog, w.bucketStream(): w.scanBucket} {
			err := eventually(fmt.Sprintf("reading %s on server %d", stream, c.index+1), func(context.Context) error {
				if err := read(c); err != nil {
					return err
				}
				_, err := w.lead(c, stream) // otherwise another server may have answered
				return err
			})
			if err != nil {
				return err
			}
		}
	}
	return eventually("draining the consumer", w.drain)
}
