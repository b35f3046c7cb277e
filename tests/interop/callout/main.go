// An auth callout service, written with nats.go and the jwt library as their users would.
//
//	callout SETTINGS.json
//
// It prints `ready`, then `asked NAME` for each request, and runs until its stdin closes. It lets in the names
// in Users whose password is "secret".
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"
)

type user struct {
	Account string // its name, in configuration mode
	Signer  string // the seed that signs the user's JWT
	Deny    []string
}

type settings struct {
	URL, User, Password, Creds string
	Issuer                     string // the seed that signs responses
	XKey                       string // the seed that requests are encrypted for, if any
	Users                      map[string]user
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func (s *settings) decide(request *jwt.AuthorizationRequestClaims) string {
	response := jwt.NewAuthorizationResponseClaims(request.UserNkey)
	response.Audience = request.Server.ID
	name := request.ConnectOptions.Username
	fmt.Println("asked", name)
	if known, ok := s.Users[name]; ok && request.ConnectOptions.Password == "secret" {
		claims := jwt.NewUserClaims(request.UserNkey)
		claims.Name, claims.Audience = name, known.Account
		claims.Pub.Deny.Add(known.Deny...)
		response.Jwt = must(claims.Encode(must(nkeys.FromSeed([]byte(known.Signer)))))
	} else {
		response.Error = "wrong name or password"
	}
	return must(response.Encode(must(nkeys.FromSeed([]byte(s.Issuer)))))
}

func (s *settings) answer(message *nats.Msg) {
	text, server := message.Data, message.Header.Get("Nats-Server-Xkey")
	var curve nkeys.KeyPair
	if s.XKey != "" {
		curve = must(nkeys.FromCurveSeed([]byte(s.XKey)))
		text = must(curve.Open(text, server))
	}
	request := must(jwt.DecodeAuthorizationRequestClaims(string(text)))
	results := jwt.CreateValidationResults()
	if request.Validate(results); results.IsBlocking(true) {
		log.Fatal(results.Errors())
	}
	response := []byte(s.decide(request))
	if curve != nil {
		response = must(curve.Seal(response, server))
	}
	must(0, message.Respond(response))
}

func main() {
	var s settings
	must(0, json.Unmarshal(must(os.ReadFile(os.Args[1])), &s))
	login := nats.UserInfo(s.User, s.Password)
	if s.Creds != "" {
		login = nats.UserCredentials(s.Creds)
	}
	nc := must(nats.Connect(s.URL, login))
	must(nc.Subscribe("$SYS.REQ.USER.AUTH", s.answer))
	must(0, nc.Flush())
	fmt.Println("ready")
	must(io.ReadAll(os.Stdin))
}
