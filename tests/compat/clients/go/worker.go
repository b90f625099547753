package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const workerCommand = "worker"

// runWorker is a member of a share group, as tests/compat/share-clients describes it.
func runWorker(ctx context.Context, bootstrap, name string) error {
	report := func(_ *kgo.Client, results kgo.ShareAckResults) {
		if err := results.Error(); err != nil {
			fmt.Println("refused", err)
		}
	}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(bootstrap), kgo.ShareGroup(name), kgo.ConsumeTopics(name), kgo.ShareAckCallback(report))
	if err != nil {
		return err
	}
	defer client.Close()
	for count := 0; ; {
		wait, cancel := context.WithTimeout(ctx, 2*time.Second)
		records := client.PollFetches(wait).Records()
		cancel()
		if len(records) == 0 && count > 0 {
			return nil
		}
		for _, record := range records {
			count++
			fmt.Println(record.Offset, string(record.Value), record.DeliveryCount())
			record.Ack(outcomeOf(record))
		}
		if err := client.FlushAcks(ctx); err != nil {
			return err
		}
	}
}

func outcomeOf(record *kgo.Record) kgo.AckStatus {
	switch job := string(record.Value); {
	case job == "invalid":
		return kgo.AckReject
	case job == "poison", job == "flaky" && record.DeliveryCount() == 1:
		return kgo.AckRelease
	default:
		return kgo.AckAccept
	}
}
