// A tour of sarama. Arguments: BOOTSTRAP TOPIC. ../../tour.ts describes the lines that it prints and reads.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"flotilla/interop/steps"
)

var (
	addresses = strings.Split(os.Args[1], ",")
	topic     = os.Args[2]
	codecs    = []string{"none", "gzip", "snappy", "lz4", "zstd"}
	codecOf   = map[string]sarama.CompressionCodec{
		"none": sarama.CompressionNone, "gzip": sarama.CompressionGZIP, "snappy": sarama.CompressionSnappy, "lz4": sarama.CompressionLZ4, "zstd": sarama.CompressionZSTD,
	}
	client = connect()
	admin  = administrate()
)

func settings() *sarama.Config {
	config := sarama.NewConfig()
	config.Version = sarama.MaxVersion
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Idempotent = true
	config.Net.MaxOpenRequests = 1
	config.Producer.Return.Successes = true
	config.Consumer.Return.Errors = true
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	return config
}

func connect() sarama.Client {
	client, err := sarama.NewClient(addresses, settings())
	steps.Must("client", err)
	return client
}

func administrate() sarama.ClusterAdmin {
	admin, err := sarama.NewClusterAdminFromClient(client)
	steps.Must("admin", err)
	return admin
}

func config(name string) string {
	entries, err := admin.DescribeConfig(sarama.ConfigResource{Type: sarama.TopicResource, Name: topic, ConfigNames: []string{name}})
	steps.Must("describe configs", err)
	steps.Check("number of entries", 1, len(entries))
	return entries[0].Value
}

func createTopic() {
	retention, bytes := "86400000", "2000000"
	detail := &sarama.TopicDetail{NumPartitions: steps.Partitions - 1, ReplicationFactor: -1, ConfigEntries: map[string]*string{"retention.ms": &retention}}
	steps.Must("create the topic", admin.CreateTopic(topic, detail, false))
	steps.Check("retention.ms as created", retention, config("retention.ms"))
	steps.Must("alter configs", admin.IncrementalAlterConfig(sarama.TopicResource, topic, map[string]sarama.IncrementalAlterConfigsEntry{
		"max.message.bytes": {Operation: sarama.IncrementalAlterConfigsOperationSet, Value: &bytes},
		"retention.ms":      {Operation: sarama.IncrementalAlterConfigsOperationDelete},
	}, false))
	steps.Until("new configuration", func() bool { return config("max.message.bytes") == bytes })
	steps.Check("retention.ms once deleted", "604800000", config("retention.ms"))
	steps.Must("add a partition", admin.CreatePartitions(topic, steps.Partitions, nil, false))
	steps.Until("new partition", func() bool {
		described, err := admin.DescribeTopics([]string{topic})
		return err == nil && len(described[0].Partitions) == steps.Partitions
	})
	fmt.Println("created, altered and extended a topic")
}

func produceAndConsume() {
	for _, codec := range codecs {
		config := settings()
		config.Producer.Compression = codecOf[codec]
		producer, err := sarama.NewSyncProducer(addresses, config)
		steps.Must("producer", err)
		var messages []*sarama.ProducerMessage
		for at := range steps.PerCodec {
			messages = append(messages, &sarama.ProducerMessage{
				Topic: topic, Key: sarama.StringEncoder(fmt.Sprintf("key-%d", at%10)), Value: sarama.StringEncoder(fmt.Sprintf("%s-%d", codec, at)),
				Headers: []sarama.RecordHeader{{Key: []byte("codec"), Value: []byte(codec)}},
			})
		}
		steps.Must("produce", producer.SendMessages(messages))
		steps.Must("close the producer", producer.Close())
	}
	steps.Must("metadata", client.RefreshMetadata(topic))
	consumer, err := sarama.NewConsumerFromClient(client)
	steps.Must("consumer", err)
	read := map[string][]string{}
	for partition := range int32(steps.Partitions) {
		early, err := client.GetOffset(topic, partition, 1)
		steps.Must("offset of an early time", err)
		end, err := client.GetOffset(topic, partition, sarama.OffsetNewest)
		steps.Must("end offset", err)
		if end == 0 {
			continue // No key maps to this partition.
		}
		steps.Check("offset of an early time", int64(0), early)
		records, err := consumer.ConsumePartition(topic, partition, sarama.OffsetOldest)
		steps.Must("consume", err)
		for offset := int64(0); offset < end; offset++ {
			message := <-records.Messages()
			value := string(message.Value)
			steps.Check("header", strings.Split(value, "-")[0], string(message.Headers[0].Value))
			read[string(message.Key)] = append(read[string(message.Key)], value)
		}
		steps.Must("end of a partition", records.Close())
	}
	for key := range 10 {
		name := fmt.Sprintf("key-%d", key)
		steps.Check("values of "+name, steps.Expected(key, codecs), read[name])
	}
	fmt.Println("produced and consumed with " + strings.Join(codecs, ", "))
}

// member is also the handler of its consumer group.
type member struct {
	name  string
	read  *steps.Read
	owned *steps.Owned
	group sarama.ConsumerGroup
	ended chan struct{}
}

func (member *member) Setup(session sarama.ConsumerGroupSession) error {
	member.owned.Change(member.name, len(session.Claims()[topic]))
	return nil
}

func (member *member) Cleanup(session sarama.ConsumerGroupSession) error {
	member.owned.Change(member.name, -len(session.Claims()[topic]))
	return nil
}

func (member *member) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		member.read.Add(string(message.Value), message.Partition, message.Offset)
		session.MarkMessage(message, "")
	}
	return nil
}

func join(name string, read *steps.Read, owned *steps.Owned) *member {
	config := settings()
	config.ClientID = name
	group, err := sarama.NewConsumerGroup(addresses, topic, config)
	steps.Must("group", err)
	this := &member{name, read, owned, group, make(chan struct{})}
	go func() {
		for err := range group.Errors() {
			fmt.Printf("%s: %v\n", name, err)
		}
	}()
	go func() {
		defer close(this.ended)
		for {
			err := group.Consume(context.Background(), []string{topic}, this)
			if errors.Is(err, sarama.ErrClosedConsumerGroup) {
				return
			}
			if err != nil {
				fmt.Printf("%s joins again: %v\n", name, err)
				time.Sleep(100 * time.Millisecond)
			}
		}
	}()
	return this
}

func (member *member) stop() {
	steps.Must("leave the group", member.group.Close())
	<-member.ended
}

// Writes a record every few milliseconds until it is stopped.
func write(acknowledged *steps.Acknowledged) (stop func()) {
	producer, err := sarama.NewAsyncProducer(addresses, settings())
	steps.Must("producer", err)
	stopped, ended := make(chan struct{}), make(chan struct{})
	go func() {
		for at := 0; ; at++ {
			select {
			case <-stopped:
				producer.AsyncClose()
				return
			case <-time.After(2 * time.Millisecond):
				value := sarama.StringEncoder(fmt.Sprintf("live-%d", at))
				producer.Input() <- &sarama.ProducerMessage{Topic: topic, Key: value, Value: value}
			}
		}
	}()
	go func() {
		for err := range producer.Errors() {
			steps.Must("produce", err)
		}
	}()
	go func() {
		defer close(ended)
		for message := range producer.Successes() {
			acknowledged.Add(string(message.Value.(sarama.StringEncoder)))
		}
	}()
	return func() { close(stopped); <-ended }
}

func group() {
	read, owned, acknowledged := &steps.Read{}, &steps.Owned{}, &steps.Acknowledged{}
	first, second := join("first", read, owned), join("second", read, owned)
	steps.Until("partitions for both members", func() bool { return owned.Are(map[string]int{"first": 2, "second": 2}) })
	stop := write(acknowledged)
	steps.Until("first records", func() bool { return read.Count() > len(codecs)*steps.PerCodec })
	coordinator, err := client.Coordinator(topic)
	steps.Must("coordinator", err)
	steps.Ask("kill %d", coordinator.ID())
	before := acknowledged.Count()
	steps.Until("records after the kill", func() bool { return acknowledged.Count() > before+200 })
	written := acknowledged.Count()
	steps.Until("all that was written until then", func() bool { return acknowledged.FirstIn(written, read) })
	steps.Ask("start %d", coordinator.ID())
	second.stop()
	steps.Until("partitions for the member that is left", func() bool { return owned.Are(map[string]int{"first": 4, "second": 0}) })
	stop()
	steps.Until("records", func() bool { return acknowledged.FirstIn(acknowledged.Count(), read) })
	first.stop()
	fmt.Printf("a group of two lost a broker and a member, and read all %d records\n", acknowledged.Count())
}

func committed(partition int32) int64 {
	steps.Must("coordinator", client.RefreshCoordinator(topic))
	offsets, err := admin.ListConsumerGroupOffsets(topic, map[string][]int32{topic: {partition}})
	steps.Must("committed offsets", err)
	return offsets.GetBlock(topic, partition).Offset
}

// Sarama finds out that a connection to a killed broker is dead only when it next uses it, and most admin calls do not retry.
func reconnect() {
	for _, broker := range client.Brokers() {
		if err := broker.Close(); !errors.Is(err, sarama.ErrNotConnected) {
			steps.Must("close a connection", err)
		}
	}
}

func offsets() {
	for partition := range int32(steps.Partitions) {
		end, err := client.GetOffset(topic, partition, sarama.OffsetNewest)
		steps.Must("end offset", err)
		steps.Check("committed offset", end, committed(partition))
	}
	steps.Must("delete an offset", admin.DeleteConsumerGroupOffset(topic, topic, 0))
	steps.Check("an offset that was deleted", int64(-1), committed(0))
	steps.Must("delete records", admin.DeleteRecords(topic, map[int32]int64{0: 5}))
	start, err := client.GetOffset(topic, 0, sarama.OffsetOldest)
	steps.Must("start offset", err)
	steps.Check("the log's start once records are deleted", int64(5), start)
	groups, err := admin.ListConsumerGroups()
	steps.Must("list groups", err)
	steps.Check("type of the group", "consumer", groups[topic])
	steps.Must("delete the group", admin.DeleteConsumerGroup(topic))
	steps.Must("delete the topic", admin.DeleteTopic(topic))
	steps.Until("end of the topic", func() bool {
		topics, err := admin.ListTopics()
		_, known := topics[topic]
		return err == nil && !known
	})
	fmt.Println("listed and deleted offsets, records, the group and the topic")
}

func main() {
	createTopic()
	produceAndConsume()
	transactions()
	group()
	reconnect()
	offsets()
	steps.Must("close", admin.Close())
}
