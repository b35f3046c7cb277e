// `interop secure FILE`: logs in by each line of the file, as ../README.md describes.
package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
)

func secure(path string) {
	file, err := os.Open(path)
	if err != nil {
		panic(err)
	}
	for lines := bufio.NewScanner(file); lines.Scan(); {
		login := map[string]string{}
		for _, field := range strings.Split(lines.Text(), "\t") {
			name, value, _ := strings.Cut(field, "=")
			login[name] = value
		}
		if err := tryLogin(login); err != nil {
			failed = true
			fmt.Printf("FAIL %s: %s\n", login["name"], strings.ReplaceAll(err.Error(), "\n", " "))
		} else {
			fmt.Printf("ok %s\n", login["name"])
		}
	}
}

func tryLogin(login map[string]string) error {
	options := []nats.Option{nats.NoReconnect(), nats.Timeout(wait)}
	if login["user"] != "" {
		options = append(options, nats.UserInfo(login["user"], login["password"]))
	}
	if login["token"] != "" {
		options = append(options, nats.Token(login["token"]))
	}
	if login["seed"] != "" {
		pair, err := nkeys.FromSeed([]byte(login["seed"]))
		if err != nil {
			return err
		}
		public, _ := pair.PublicKey()
		options = append(options, nats.Nkey(public, pair.Sign))
	}
	if login["creds"] != "" {
		options = append(options, nats.UserCredentials(login["creds"]))
	}
	if login["ca"] != "" {
		options = append(options, nats.RootCAs(login["ca"]))
	}
	if login["cert"] != "" {
		options = append(options, nats.ClientCert(login["cert"], login["key"]))
	}
	if login["first"] != "" {
		options = append(options, nats.TLSHandshakeFirst())
	}
	nc, err := nats.Connect(login["url"], options...)
	if login["refused"] != "" {
		if err == nil {
			nc.Close()
			return errors.New("it was let in")
		}
		if !strings.Contains(strings.ToLower(err.Error()), "authorization") {
			return err
		}
		return nil
	}
	if err != nil {
		return err
	}
	defer nc.Close()
	sub, err := nc.SubscribeSync(space + "secure")
	if err != nil {
		return err
	}
	if err := nc.Publish(space+"secure", []byte(login["name"])); err != nil {
		return err
	}
	message, err := sub.NextMsg(wait)
	if err != nil {
		return err
	}
	if string(message.Data) != login["name"] {
		return fmt.Errorf("got %q", message.Data)
	}
	return nil
}
