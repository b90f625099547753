// The driver for franz-go: sasl CA. ../README.md describes its input and output.
package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const (
	topic   = "logins"
	timeout = time.Minute
)

func main() {
	ca, err := os.ReadFile(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		options := []kgo.Opt{kgo.SeedBrokers(words[1]), kgo.SASL(mechanism(words[2], words[3], words[4]))}
		if words[0] == "SASL_SSL" {
			options = append(options, kgo.DialTLSConfig(&tls.Config{RootCAs: roots}))
		}
		if err := exchange(options); err != nil {
			fmt.Println(err)
		} else {
			fmt.Println("ok")
		}
	}
}

func mechanism(name, user, password string) sasl.Mechanism {
	switch name {
	case "SCRAM-SHA-256":
		return scram.Auth{User: user, Pass: password}.AsSha256Mechanism()
	case "SCRAM-SHA-512":
		return scram.Auth{User: user, Pass: password}.AsSha512Mechanism()
	default:
		return plain.Auth{User: user, Pass: password}.AsMechanism()
	}
}

func exchange(options []kgo.Opt) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	// Returns a failed login at once, whereas a record would be retried.
	if err := client.Ping(ctx); err != nil {
		return err
	}
	value := rand.Text()
	sent, err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).First()
	if err != nil {
		return err
	}
	start := kgo.NewOffset().At(sent.Offset)
	client.AddConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: start}})
	fetches := client.PollRecords(ctx, 1)
	if err := fetches.Err(); err != nil {
		return err
	}
	if records := fetches.Records(); len(records) == 0 || string(records[0].Value) != value {
		return errors.New("the record was not consumed")
	}
	return nil
}
