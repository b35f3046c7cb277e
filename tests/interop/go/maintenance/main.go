// Numbered traffic of every kind from clients that neither reconnect nor retry, for test_maintenance.py.
//
//	maintenance CA_FILE APP_CREDS SYSTEM_CREDS NAME=URL...
//
// The first URL is a member of the cluster. The program prints `ready`, a line `fault ...` for whatever a client
// notices, and obeys lines on stdin:
//
//	step-down COUNT   changes the leader of a stream so many times, then the meta leader; prints `done TOTAL.`
//	finish            stops sending, also in the browser; prints `report JSON`
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	domain = "hub"
	bucket = "STATE"
)

var streams = []string{"SYNC", "ASYNC", "MEMORY", "KV_" + bucket}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func await(what string, condition func() bool) {
	for deadline := time.Now().Add(2 * timeout); !condition(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			fault("timeout while waiting for %s", what)
			os.Exit(1)
		}
	}
}

// A site is a server, and how to log in there.
type site struct{ name, url, ca, creds string }

func (s site) connect(role string) jetstream.JetStream {
	name := role + " at " + s.name
	conn := must(nats.Connect(s.url, nats.Name(name), nats.RootCAs(s.ca), nats.UserCredentials(s.creds),
		nats.Timeout(timeout), nats.NoReconnect(),
		nats.ClosedHandler(func(conn *nats.Conn) { fault("%s: disconnected: %v", name, conn.LastError()) }),
		nats.LameDuckModeHandler(func(*nats.Conn) { fault("%s: asked to leave", name) }),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) { fault("%s: %v", name, err) })))
	return must(jetstream.NewWithDomain(conn, domain, jetstream.WithDefaultTimeout(timeout),
		jetstream.WithPublishAsyncTimeout(timeout)))
}

func createStreams(js jetstream.JetStream) {
	ctx := context.Background()
	for name, storage := range map[string]jetstream.StorageType{
		"SYNC": jetstream.FileStorage, "ASYNC": jetstream.FileStorage, "MEMORY": jetstream.MemoryStorage,
	} {
		must(js.CreateStream(ctx, jetstream.StreamConfig{
			Name: name, Subjects: []string{name + ".*"}, Storage: storage, Replicas: 3}))
	}
	must(js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: bucket, Replicas: 3}))
	must(js.CreateConsumer(ctx, "ASYNC", jetstream.ConsumerConfig{Durable: "browser", FilterSubject: "ASYNC.browser"}))
}

func requestStepDown(conn *nats.Conn, subject string) bool {
	var result struct{ Success bool }
	answer, err := conn.Request(subject, nil, timeout)
	if err != nil {
		fault("%s: %v", subject, err)
	} else if json.Unmarshal(answer.Data, &result) != nil || !result.Success {
		fault("%s: %s", subject, answer.Data)
	}
	return result.Success
}

// stepDown returns when the stream has another leader.
func stepDown(js jetstream.JetStream, stream string) {
	var group *jetstream.ClusterInfo
	look := func() bool {
		found, err := js.Stream(context.Background(), stream)
		if err != nil {
			fault("info of %s: %v", stream, err)
			return false
		}
		group = found.CachedInfo().Cluster
		return true
	}
	await("a current follower of "+stream, func() bool {
		return look() && slices.ContainsFunc(group.Replicas, func(peer *jetstream.PeerInfo) bool { return peer.Current })
	})
	before := group.Leader
	if requestStepDown(js.Conn(), "$JS.API.STREAM.LEADER.STEPDOWN."+stream) {
		await("another leader of "+stream, func() bool { return look() && group.Leader != before })
	}
}

// stored counts the messages of each subject, once no delivery is left that could be repeated.
func stored(js jetstream.JetStream, sites []site) map[string]uint64 {
	ctx, counts := context.Background(), map[string]uint64{}
	for _, name := range streams[:3] {
		stream := must(js.Stream(ctx, name))
		for _, one := range sites {
			await("the acks of consumer "+one.name+" of "+name, func() bool {
				info := must(stream.Consumer(ctx, one.name)).CachedInfo()
				return info.NumAckPending == 0 && info.NumPending == 0
			})
		}
		for subject, count := range must(stream.Info(ctx, jetstream.WithSubjectFilter(">"))).State.Subjects {
			counts[subject] = count
		}
	}
	return counts
}

func finish(t *traffic, js jetstream.JetStream, sites []site) {
	must(js.Conn().Request("browser.finish", nil, 2*timeout))
	close(t.stop)
	t.senders.Wait()
	t.catchUp(0)
	counts, flows := stored(js, sites), map[string]flowReport{}
	for _, f := range t.flows {
		flows[f.name] = f.report()
	}
	fmt.Printf("report %s\n", must(json.Marshal(map[string]any{"flows": flows, "stored": counts})))
}

func main() {
	var sites []site
	for _, word := range os.Args[4:] {
		name, url, _ := strings.Cut(word, "=")
		sites = append(sites, site{name, url, os.Args[1], os.Args[2]})
	}
	admin := sites[0].connect("admin")
	system := site{sites[0].name, sites[0].url, os.Args[1], os.Args[3]}.connect("system").Conn()
	createStreams(admin)
	t := &traffic{stop: make(chan struct{})}
	for i, near := range sites {
		t.add(near, sites[(i+1)%len(sites)])
	}
	t.catchUp(1)
	fmt.Println("ready")

	stepDowns := 0
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		if lines.Text() == "finish" {
			finish(t, admin, sites)
			continue
		}
		var count int
		must(fmt.Sscanf(lines.Text(), "step-down %d", &count))
		for range count {
			stepDown(admin, streams[stepDowns%len(streams)])
			stepDowns++
			t.catchUp(1)
		}
		requestStepDown(system, "$JS.API.META.LEADER.STEPDOWN")
		t.catchUp(1)
		fmt.Printf("done %d.\n", stepDowns)
	}
}
