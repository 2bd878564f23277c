package main

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"flotilla/interop/steps"
)

// Aborts a transaction, and commits the next.
func transactions() {
	name := topic + "-transactions"
	_, err := admin.CreateTopic(ctx, 1, -1, nil, name)
	steps.Must("create the topic", err)
	producer := open(kgo.TransactionalID(name), kgo.DefaultProduceTopic(name))
	defer producer.Close()
	for _, commits := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		steps.Must("begin", producer.BeginTransaction())
		steps.Must("produce", producer.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(commits))).FirstErr())
		steps.Must("end", producer.EndTransaction(ctx, commits))
	}
	_, epoch, err := producer.ProducerID(ctx)
	steps.Must("producer id", err)
	steps.Check("epoch after two transactions", int16(2), epoch)
	consumer := open(kgo.ConsumeTopics(name), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer consumer.Close()
	fetches := consumer.PollFetches(ctx)
	steps.Must("fetch", fetches.Err())
	steps.Check("the first committed record", "true", string(fetches.Records()[0].Value))
	fmt.Println("aborted and committed a transaction")
}
