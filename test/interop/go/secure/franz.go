package main

import (
	"context"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

var ctx = context.Background()

var mechanisms = map[string]sasl.Mechanism{
	"PLAIN":         plain.Auth{User: given["user"], Pass: given["password"]}.AsMechanism(),
	"SCRAM-SHA-256": scram.Auth{User: given["user"], Pass: given["password"]}.AsSha256Mechanism(),
	"SCRAM-SHA-512": scram.Auth{User: given["user"], Pass: given["password"]}.AsSha512Mechanism(),
	"OAUTHBEARER":   oauth.Oauth(func(context.Context) (oauth.Auth, error) { return oauth.Auth{Token: token()}, nil }),
}

func openFranz(options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.SeedBrokers(brokers...), kgo.DialTLSConfig(tlsConfig()))
	options = append(options, kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)))
	if mechanism, isSasl := mechanisms[given["mechanism"]]; isSasl {
		options = append(options, kgo.SASL(mechanism))
	}
	client := must(kgo.NewClient(options...))
	check(client.Ping(ctx))
	return client
}

func produceWithFranz() {
	client := openFranz(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	sendAll(func(value string, partition int32) error {
		return client.ProduceSync(ctx, &kgo.Record{Topic: given["topic"], Partition: partition, Value: []byte(value)}).FirstErr()
	})
}

func consumeWithFranz() {
	client := openFranz(kgo.ConsumerGroup(given["group"]), kgo.ConsumeTopics(given["topic"]))
	defer client.Close()
	for isDone := false; !isDone; {
		fetches := client.PollFetches(ctx)
		check(fetches.Err())
		fetches.EachRecord(func(record *kgo.Record) { isDone = got(record.Value) })
		check(client.CommitUncommittedOffsets(ctx))
	}
}
