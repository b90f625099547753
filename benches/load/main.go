// Load for a node, as producer and as consumer; prints the measurements as a line of
// JSON. It measures what a client sees; what the server spends is for others to account.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

var commands = map[string]func(context.Context, []string) (any, error){
	"create":       runCreate,
	"delete":       runDelete,
	"produce":      runProduce,
	"producers":    runProducers,
	"steps":        runSteps,
	"consume":      runConsume,
	"latency":      runLatency,
	"transactions": runTransactions,
	"in-sync":      runInSync,
	"waits":        runWaits,
}

// volume is the number of records and bytes (of the values) with the time for them.
type volume struct {
	Records int64   `json:"records"`
	Bytes   int64   `json:"bytes"`
	Seconds float64 `json:"seconds"`
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, arguments []string) error {
	if len(arguments) == 0 {
		return fmt.Errorf("run load: name a command, such as produce")
	}
	command, known := commands[arguments[0]]
	if !known {
		return fmt.Errorf("run load: no such command: %s", arguments[0])
	}
	measured, err := command(ctx, arguments[1:])
	if err != nil {
		return fmt.Errorf("%s: %w", arguments[0], err)
	}
	return json.NewEncoder(os.Stdout).Encode(measured)
}

// parse reads a command's options; the named ones are required.
func parse(options *flag.FlagSet, arguments []string, required ...string) error {
	if err := options.Parse(arguments); err != nil {
		return err
	}
	if options.NArg() > 0 {
		return fmt.Errorf("unexpected argument: %s", options.Arg(0))
	}
	given := map[string]bool{}
	options.Visit(func(option *flag.Flag) { given[option.Name] = true })
	for _, name := range required {
		if !given[name] {
			return fmt.Errorf("--%s is missing", name)
		}
	}
	return nil
}
