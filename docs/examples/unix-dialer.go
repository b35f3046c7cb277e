// Connects nats.go to a Unix socket, and answers one request of its own.
//
//	go run unix-dialer.go /run/martlet/martlet.sock
package main

import (
	"fmt"
	"log"
	"net"
	"os"
	"time"

	"github.com/nats-io/nats.go"
)

// unixDialer leads to the socket, whichever address the library asks for.
type unixDialer struct{ path string }

func (d unixDialer) Dial(_, _ string) (net.Conn, error) {
	return net.DialTimeout("unix", d.path, 2*time.Second)
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: unix-dialer PATH")
	}
	// The host of the URL matters only for TLS, as the name in the server's certificate.
	nc, err := nats.Connect("nats://localhost",
		nats.SetCustomDialer(unixDialer{os.Args[1]}),
		nats.SkipHostLookup(),
		nats.UserInfo(os.Getenv("NATS_USER"), os.Getenv("NATS_PASSWORD")))
	if err != nil {
		log.Fatal(err)
	}
	defer nc.Close()

	_, err = nc.Subscribe("greet", func(request *nats.Msg) {
		_ = request.Respond(append([]byte("hello, "), request.Data...))
	})
	if err != nil {
		log.Fatal(err)
	}
	reply, err := nc.Request("greet", []byte("socket"), 30*time.Second)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(string(reply.Data))
}
