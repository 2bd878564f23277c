"""A tour of confluent-kafka (librdkafka). Arguments: BOOTSTRAP TOPIC [CONSUMER-PROPERTY=VALUE ...].

The lines that it prints and reads are described in ../tour.ts.
"""
import sys
import threading
import time

from confluent_kafka import Consumer, ConsumerGroupTopicPartitions, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import (
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewPartitions,
    NewTopic,
    OffsetSpec,
)

from steps import PARTITIONS, PER_CODEC, ask, check, expected_of, until

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
BOOTSTRAP, TOPIC, *MORE = sys.argv[1:]
CONSUMER = dict(each.split("=", 1) for each in MORE)
admin = AdminClient({"bootstrap.servers": BOOTSTRAP})
failures = []
MOVED = {KafkaError.FENCED_LEADER_EPOCH, KafkaError.NOT_LEADER_FOR_PARTITION, KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_LOAD_IN_PROGRESS}


def done(call, *args):
    """Returns the results of an admin call. Retries if a leader has just moved, because librdkafka leaves that to its user.

    Each try uses a new admin client, because a client that got this error from ListOffsets keeps the old epoch for five minutes.
    """
    while True:
        administrator = AdminClient({"bootstrap.servers": BOOTSTRAP})
        try:
            return [future.result(30) for future in call(administrator, *args).values()]
        except KafkaException as error:
            if error.args[0].code() not in MOVED:
                raise
            time.sleep(0.1)


def config(name):
    [entries] = done(AdminClient.describe_configs, [ConfigResource(ConfigResource.Type.TOPIC, TOPIC)])
    return entries[name].value


def create_topic():
    done(AdminClient.create_topics, [NewTopic(TOPIC, PARTITIONS - 1, config={"retention.ms": "86400000"})])
    check("retention.ms as created", "86400000", config("retention.ms"))
    changes = [
        ConfigEntry("max.message.bytes", "2000000", incremental_operation=AlterConfigOpType.SET),
        ConfigEntry("retention.ms", None, incremental_operation=AlterConfigOpType.DELETE),
    ]
    done(AdminClient.incremental_alter_configs, [ConfigResource(ConfigResource.Type.TOPIC, TOPIC, incremental_configs=changes)])
    until("new configuration", lambda: config("max.message.bytes") == "2000000")
    check("retention.ms once deleted", "604800000", config("retention.ms"))
    done(AdminClient.create_partitions, [NewPartitions(TOPIC, PARTITIONS)])
    until("new partition", lambda: len(admin.list_topics(TOPIC).topics[TOPIC].partitions) == PARTITIONS)
    print("created, altered and extended a topic", flush=True)


def delivered(error, message):
    if error is not None:
        failures.append(f"{message.value()}: {error}")


def produce_and_consume():
    for codec in CODECS:
        producer = Producer({"bootstrap.servers": BOOTSTRAP, "compression.type": codec, "enable.idempotence": True})
        for at in range(PER_CODEC):
            headers = [("codec", codec.encode())]
            producer.produce(TOPIC, f"{codec}-{at}", f"key-{at % 10}", headers=headers, on_delivery=delivered)
        check("records that were not sent", 0, producer.flush(30))
    consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": "nobody"})
    consumer.assign([TopicPartition(TOPIC, each, 0) for each in range(PARTITIONS)])
    read = {}

    def all_read():
        for message in consumer.consume(1000, timeout=0.1):
            check("error", None, message.error())
            value = message.value().decode()
            check("header", [("codec", value.split("-")[0].encode())], message.headers())
            read.setdefault(message.key().decode(), []).append(value)
        return sum(map(len, read.values())) >= len(CODECS) * PER_CODEC

    until("records", all_read, failures)
    for key in range(10):
        check(f"values of key-{key}", expected_of(key, CODECS), read[f"key-{key}"])
    since = consumer.offsets_for_times([TopicPartition(TOPIC, each, 1) for each in range(PARTITIONS)], timeout=30)
    check("offsets of an early time", [0] * PARTITIONS, [each.offset for each in since])
    consumer.close()
    print(f"produced and consumed with {', '.join(CODECS)}", flush=True)


class Member(threading.Thread):
    def __init__(self, name, read):
        super().__init__(name=name, daemon=True)
        self.read = read
        self.owned = set()
        self.is_stopped = False
        group = {"group.id": TOPIC, "client.id": name, "auto.offset.reset": "earliest", "enable.auto.commit": False}
        self.consumer = Consumer({"bootstrap.servers": BOOTSTRAP, **group, **CONSUMER})
        self.start()

    def run(self):
        self.consumer.subscribe([TOPIC], on_assign=self.assigned, on_revoke=self.revoked, on_lost=self.revoked)
        while not self.is_stopped:
            messages = self.consumer.consume(1000, timeout=0.1)
            for message in messages:
                if message.error():
                    print(f"{self.name}: {message.error()}", flush=True)
                    continue
                place = (message.partition(), message.offset())
                if self.read.setdefault(message.value(), place) != place:
                    failures.append(f"{message.value()} is at {place} and elsewhere")
            if messages:
                self.commit()
        self.consumer.close()

    def commit(self):
        try:
            self.consumer.commit(asynchronous=False)
        except KafkaException as error:
            print(f"{self.name} could not commit: {error}", flush=True)

    def assigned(self, _, partitions):
        self.owned |= {each.partition for each in partitions}

    def revoked(self, _, partitions):
        self.owned -= {each.partition for each in partitions}

    def stop(self):
        self.is_stopped = True
        self.join()


class Writer(threading.Thread):
    def __init__(self):
        super().__init__(daemon=True)
        self.acknowledged = set()
        self.is_stopped = False
        self.start()

    def run(self):
        producer = Producer({"bootstrap.servers": BOOTSTRAP, "enable.idempotence": True, "linger.ms": 5})
        at = 0
        while not self.is_stopped:
            producer.produce(TOPIC, f"live-{at}", f"live-{at}", on_delivery=self.delivered)
            at += 1
            producer.poll(0.002)
            time.sleep(0.002)
        producer.flush()

    def delivered(self, error, message):
        if error is None:
            self.acknowledged.add(message.value())
        else:
            failures.append(f"{message.value()}: {error}")

    def stop(self):
        self.is_stopped = True
        self.join()


def group():
    read = {}
    first, second = Member("first", read), Member("second", read)
    until("partitions for both members", lambda: first.owned and second.owned and len(first.owned | second.owned) == PARTITIONS)
    writer = Writer()
    until("first records", lambda: len(read) > len(CODECS) * PER_CODEC, failures)
    [description] = done(AdminClient.describe_consumer_groups, [TOPIC])
    coordinator = description.coordinator.id
    ask(f"kill {coordinator}")
    before = len(writer.acknowledged)
    until("records after the kill", lambda: len(writer.acknowledged) > before + 200, failures)
    written = writer.acknowledged.copy()
    until("all that was written until then", lambda: written <= read.keys(), failures)
    ask(f"start {coordinator}")
    second.stop()
    until("partitions for the member that is left", lambda: len(first.owned) == PARTITIONS, failures)
    writer.stop()
    until("records", lambda: writer.acknowledged <= read.keys(), failures)
    first.stop()
    check("failures", [], failures)
    print(f"a group of two lost a broker and a member, and read all {len(writer.acknowledged)} records", flush=True)


def committed():
    [group] = done(AdminClient.list_consumer_group_offsets, [ConsumerGroupTopicPartitions(TOPIC)])
    return {each.partition: each.offset for each in group.topic_partitions}


def offsets():
    partitions = [TopicPartition(TOPIC, each) for each in range(PARTITIONS)]
    ends = done(AdminClient.list_offsets, {each: OffsetSpec.latest() for each in partitions})
    check("committed offsets", {at: end.offset for at, end in enumerate(ends)}, committed())
    until("group without members", lambda: not done(AdminClient.describe_consumer_groups, [TOPIC])[0].members)
    done(AdminClient.alter_consumer_group_offsets, [ConsumerGroupTopicPartitions(TOPIC, [TopicPartition(TOPIC, 0, 7)])])
    check("an offset that was set back", 7, committed()[0])
    [deleted] = done(AdminClient.delete_records, [TopicPartition(TOPIC, 0, 5)])
    check("the log's start once records are deleted", 5, deleted.low_watermark)
    check("groups", True, TOPIC in [each.group_id for each in admin.list_consumer_groups().result(30).valid])
    done(AdminClient.delete_consumer_groups, [TOPIC])
    done(AdminClient.delete_topics, [TOPIC])
    until("end of the topic", lambda: TOPIC not in admin.list_topics().topics)
    print("listed, altered and deleted offsets, records, the group and the topic", flush=True)


def topic_created_again():
    """librdkafka keeps its sequence for the new topic, and fails for good if the broker does not take it."""
    name = f"{TOPIC}-again"
    producer = Producer({"bootstrap.servers": BOOTSTRAP, "enable.idempotence": True, "batch.num.messages": 1})
    for _ in range(2):
        written = []
        done(AdminClient.create_topics, [NewTopic(name, 1)])
        until("new topic", lambda: producer.list_topics(name).topics[name].error is None)
        for at in range(10):
            producer.produce(name, str(at), on_delivery=lambda error, message: written.append((error, message.offset(), message.value())))
        producer.flush(60)
        check("records in a new topic", [(None, at, str(at).encode()) for at in range(10)], written)
        done(AdminClient.delete_topics, [name])
        until("end of the topic", lambda: name not in admin.list_topics().topics)
    print("an idempotent producer went on in a topic that was created again", flush=True)


create_topic()
topic_created_again()
produce_and_consume()
group()
offsets()
