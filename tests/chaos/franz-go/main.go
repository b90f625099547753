// Two idempotent producers, two consumers of a group, and copies in transactions: they say what they see.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	producers  = 2
	consumers  = 2
	pause      = 50 * time.Millisecond
	pollMax    = 100 * time.Millisecond
	commitEach = 300 * time.Millisecond
	answerMax  = 20 * time.Second
	// A node that is suspended answers nothing, and the client asks the next one only after this time.
	requestMax  = 3 * time.Second
	metadataMax = 2 * time.Second
)

type chaos struct {
	bootstrap  string
	topic      string
	partitions int
	name       string
	security   []kgo.Opt
	writes     atomic.Bool
	reads      atomic.Bool
	output     sync.Mutex
}

func main() {
	log.SetFlags(log.Ltime | log.Lmicroseconds)
	partitions, err := strconv.Atoi(os.Args[3])
	if err != nil {
		log.Fatal(err)
	}
	c := &chaos{bootstrap: os.Args[1], topic: os.Args[2], partitions: partitions, name: os.Args[4]}
	if len(os.Args) > 5 {
		c.security = saslSSL(os.Args[5], os.Args[6], os.Args[7])
	}
	c.writes.Store(true)
	c.reads.Store(true)
	c.run()
}

func (c *chaos) run() {
	var writing, reading sync.WaitGroup
	for number := range producers {
		writing.Go(func() { c.produce(number) })
	}
	for number := range consumers {
		reading.Go(func() { c.consume(number) })
	}
	written := make(chan struct{})
	reading.Go(func() {
		c.copyAll()
		close(written)
	})
	reading.Go(func() { c.sayCopies(written) })
	input := bufio.NewScanner(os.Stdin)
	input.Scan()
	c.writes.Store(false)
	writing.Wait()
	c.say("flushed")
	input.Scan()
	c.reads.Store(false)
	reading.Wait()
	c.sayCommitted()
}

func (c *chaos) produce(number int) {
	client := c.connect(
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.ProduceRequestTimeout(requestMax),
	)
	defer client.Close()
	for sent := 0; c.writes.Load(); sent++ {
		partition := sent % c.partitions
		key := fmt.Sprintf("%s-%d-%d", c.name, number, partition)
		value := strconv.Itoa(sent / c.partitions)
		c.say("sent", key, value)
		record := &kgo.Record{
			Topic: c.topic, Partition: int32(partition), Key: []byte(key), Value: []byte(value),
		}
		client.Produce(context.Background(), record, func(record *kgo.Record, err error) {
			if err == nil {
				c.say("acknowledged", key, value, record.Partition, record.Offset)
			} else {
				c.say("failed", key, value, strings.ReplaceAll(err.Error(), "\n", " "))
			}
		})
		time.Sleep(pause)
	}
	if err := client.Flush(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func (c *chaos) consume(number int) {
	// The first one reads from leaders, the others from the replica in their rack while there is one in sync.
	rack := ""
	if number > 0 {
		rack = fmt.Sprintf("rack-%d", number)
	}
	client := c.connect(
		kgo.ConsumerGroup(c.name),
		kgo.Rack(rack),
		kgo.ConsumeTopics(c.topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.DisableAutoCommit(),
		kgo.SessionTimeout(6*time.Second),
		kgo.HeartbeatInterval(time.Second),
		// Otherwise a member could commit what another has read further in the meantime.
		kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsRevoked(func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
			c.sayPartitions("revoked", number, topics[c.topic])
		}),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
			c.sayPartitions("lost", number, topics[c.topic])
		}),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
			c.sayPartitions("assigned", number, topics[c.topic])
			for _, partition := range topics[c.topic] {
				c.say("asks", number, partition)
			}
		}),
		kgo.AdjustFetchOffsetsFn(func(
			_ context.Context, topics map[string]map[int32]kgo.Offset,
		) (map[string]map[int32]kgo.Offset, error) {
			for partition, offset := range topics[c.topic] {
				// Without a commit the offset is negative.
				c.say("resumes", number, partition, max(offset.EpochOffset().Offset, 0))
			}
			return topics, nil
		}),
	)
	defer client.Close()
	// It would wait for a poll that does not come.
	defer client.AllowRebalance()
	committed := time.Now()
	for c.reads.Load() {
		client.AllowRebalance()
		ctx, cancel := context.WithTimeout(context.Background(), pollMax)
		fetches := client.PollFetches(ctx)
		cancel()
		fetches.EachRecord(func(record *kgo.Record) {
			c.say("read", number, record.Partition, record.Offset, string(record.Key), string(record.Value))
		})
		if time.Since(committed) >= commitEach {
			c.commit(client, number)
			committed = time.Now()
		}
	}
	c.commit(client, number)
}

// commit commits everything that was polled. What is not committed is read again by the next member, so a
// failure needs nothing else.
func (c *chaos) commit(client *kgo.Client, member int) {
	positions := client.UncommittedOffsets()
	if len(positions) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), answerMax)
	defer cancel()
	if err := client.CommitUncommittedOffsets(ctx); err != nil {
		log.Print("commit: ", err)
		return
	}
	for partition, position := range positions[c.topic] {
		c.say("committed", member, partition, position.Offset)
	}
}

// sayCommitted says what the group has committed at the end.
func (c *chaos) sayCommitted() {
	for partition := range c.partitions {
		c.say("asks", consumers, partition)
	}
	client := c.connect()
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), answerMax)
	defer cancel()
	offsets, err := kadm.NewClient(client).FetchOffsets(ctx, c.name)
	if err != nil {
		log.Print("ask for committed offsets: ", err)
		return
	}
	for partition := range c.partitions {
		offset, _ := offsets.Lookup(c.topic, int32(partition))
		c.say("resumes", consumers, partition, max(offset.At, 0))
	}
}

func (c *chaos) connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(c.options(options...)...)
	if err != nil {
		log.Fatal(err)
	}
	return client
}

func (c *chaos) options(options ...kgo.Opt) []kgo.Opt {
	all := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(c.bootstrap, ",")...),
		kgo.RequestTimeoutOverhead(time.Second),
		// Requests to a node that is cut off wait for each other, and those for metadata with them.
		kgo.DialTimeout(time.Second),
		// Otherwise it goes on asking a node that is suspended: each timeout alone asks for no new metadata.
		kgo.MetadataMinAge(metadataMax / 4),
		kgo.MetadataMaxAge(metadataMax),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, func() string {
			return time.Now().Format("15:04:05.000 ")
		})),
	}
	return slices.Concat(all, c.security, options)
}

func (c *chaos) sayPartitions(what string, member int, partitions []int32) {
	words := []any{what, member}
	for _, partition := range partitions {
		words = append(words, partition)
	}
	c.say(words...)
}

func (c *chaos) say(words ...any) {
	c.output.Lock()
	defer c.output.Unlock()
	fmt.Println(words...)
}
