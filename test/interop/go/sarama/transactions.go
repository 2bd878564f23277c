package main

import (
	"fmt"
	"time"

	"github.com/IBM/sarama"

	"flotilla/interop/steps"
)

// Aborts a transaction, and commits the next.
func transactions() {
	name := topic + "-transactions"
	steps.Must("create the topic", admin.CreateTopic(name, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: -1}, false))
	config := settings()
	config.Producer.Transaction.ID = name
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Consumer.MaxWaitTime = 100 * time.Millisecond
	producer, err := sarama.NewSyncProducer(addresses, config)
	steps.Must("producer", err)
	defer producer.Close()
	send := func(value string) {
		steps.Must("begin", producer.BeginTxn())
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: name, Value: sarama.StringEncoder(value)})
		steps.Must("produce", err)
	}
	send("aborted")
	steps.Must("abort", producer.AbortTxn())
	send("committed")
	steps.Must("commit", producer.CommitTxn())
	consumer, err := sarama.NewConsumer(addresses, config)
	steps.Must("consumer", err)
	defer consumer.Close()
	partition, err := consumer.ConsumePartition(name, 0, sarama.OffsetOldest)
	steps.Must("consume", err)
	defer partition.Close()
	steps.Check("the first committed record", "committed", string((<-partition.Messages()).Value))
	fmt.Println("aborted and committed a transaction")
}
