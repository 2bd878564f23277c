"""A tour of kafka-python. Arguments: BOOTSTRAP TOPIC [ASSIGNOR].

The lines that it prints and reads are described in ../tour.ts.
"""
import sys
import threading
import time

from kafka import ConsumerRebalanceListener, KafkaAdminClient, KafkaConsumer, KafkaProducer, OffsetAndMetadata, TopicPartition
from kafka.admin import ConfigResource, ConfigResourceType, OffsetSpec
from kafka.coordinator.assignors.cooperative_sticky import CooperativeStickyAssignor
from kafka.coordinator.assignors.range import RangePartitionAssignor
from kafka.errors import CommitFailedError, KafkaError, RebalanceInProgressError

from steps import PARTITIONS, PER_CODEC, ask, check, expected_of, until

ASSIGNORS = {"range": RangePartitionAssignor, "cooperative-sticky": CooperativeStickyAssignor}
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
BOOTSTRAP, TOPIC, *ASSIGNOR = sys.argv[1:]
ALL = [TopicPartition(TOPIC, each) for each in range(PARTITIONS)]
failures = []


class Admin:
    """Retries a call with a new client if a leader has just moved. The old client would ask a group's former coordinator forever."""

    def __init__(self):
        self.client = KafkaAdminClient(bootstrap_servers=BOOTSTRAP)

    def __getattr__(self, name):
        def call(*args, **options):
            deadline = time.monotonic() + 120
            while True:
                try:
                    return getattr(self.client, name)(*args, **options)
                except KafkaError as error:
                    if not error.retriable or time.monotonic() > deadline:
                        raise
                    time.sleep(0.1)
                    self.renew()

        return call

    def renew(self):
        self.client.close()
        self.client = KafkaAdminClient(bootstrap_servers=BOOTSTRAP)


admin = Admin()


def config(name):
    found = admin.describe_configs([ConfigResource(ConfigResourceType.TOPIC, TOPIC)], config_filter="all")
    return found["topic"][TOPIC][name]["value"]


def alter(**configs):
    admin.alter_configs([ConfigResource(ConfigResourceType.TOPIC, TOPIC, {name.replace("_", "."): value for name, value in configs.items()})])


def create_topic():
    admin.create_topics({TOPIC: {"num_partitions": PARTITIONS - 1, "configs": {"retention.ms": "86400000"}}})
    check("retention.ms as created", "86400000", config("retention.ms"))
    alter(max_message_bytes="2000000", retention_ms=("DELETE", None))
    until("new configuration", lambda: config("max.message.bytes") == "2000000")
    check("retention.ms once deleted", "604800000", config("retention.ms"))
    admin.create_partitions({TOPIC: PARTITIONS})
    until("new partition", lambda: len(admin.describe_topics([TOPIC])[0]["partitions"]) == PARTITIONS)
    print("created, altered and extended a topic", flush=True)


def produce_and_consume():
    for codec in CODECS:
        compression = None if codec == "none" else codec
        producer = KafkaProducer(bootstrap_servers=BOOTSTRAP, compression_type=compression, enable_idempotence=True)
        sent = []
        for at in range(PER_CODEC):
            value, key = f"{codec}-{at}".encode(), f"key-{at % 10}".encode()
            sent.append(producer.send(TOPIC, value, key, headers=[("codec", codec.encode())]))
        for future in sent:
            future.get(30)
        producer.close()
    consumer = KafkaConsumer(bootstrap_servers=BOOTSTRAP)
    consumer.assign(ALL)
    consumer.seek_to_beginning()
    read = {}

    def all_read():
        for records in consumer.poll(100).values():
            for record in records:
                value = record.value.decode()
                check("header", [("codec", value.split("-")[0].encode())], list(record.headers))
                read.setdefault(record.key.decode(), []).append(value)
        return sum(map(len, read.values())) >= len(CODECS) * PER_CODEC

    until("records", all_read, failures)
    for key in range(10):
        check(f"values of key-{key}", expected_of(key, CODECS), read[f"key-{key}"])
    since = consumer.offsets_for_times({each: 1 for each in ALL})
    check("offsets of an early time", 0, sum(each.offset for each in since.values() if each))
    consumer.close()
    print(f"produced and consumed with {', '.join(CODECS)}", flush=True)


def transactions():
    """Aborts a transaction, and commits the next."""
    name = f"{TOPIC}-transactions"
    producer = KafkaProducer(bootstrap_servers=BOOTSTRAP, transactional_id=name)
    producer.init_transactions()
    for value, end in [(b"aborted", producer.abort_transaction), (b"committed", producer.commit_transaction)]:
        producer.begin_transaction()
        producer.send(name, value, partition=0).get(30)
        end()
    producer.close()
    consumer = KafkaConsumer(bootstrap_servers=BOOTSTRAP, isolation_level="read_committed", auto_offset_reset="earliest", consumer_timeout_ms=60_000)
    consumer.assign([TopicPartition(name, 0)])
    check("the first committed record", b"committed", next(consumer).value)
    consumer.close()
    print("aborted and committed a transaction", flush=True)


class Member(threading.Thread, ConsumerRebalanceListener):
    def __init__(self, name, read):
        super().__init__(name=name, daemon=True)
        self.read = read
        self.owned = set()
        self.is_stopped = False
        more = {"partition_assignment_strategy": [ASSIGNORS[each] for each in ASSIGNOR]} if ASSIGNOR else {}
        self.consumer = KafkaConsumer(
            bootstrap_servers=BOOTSTRAP, group_id=TOPIC, client_id=name, auto_offset_reset="earliest", enable_auto_commit=False, **more
        )
        self.start()

    def run(self):
        try:
            self.consumer.subscribe([TOPIC], listener=self)
            # Without the metadata, a short poll can lose the assignment. See the known problems in docs/kafka-compatibility.md.
            self.consumer.partitions_for_topic(TOPIC)
            while not self.is_stopped:
                polled = self.consumer.poll(100)
                for record in (each for records in polled.values() for each in records):
                    place = (record.partition, record.offset)
                    if self.read.setdefault(record.value, place) != place:
                        failures.append(f"{record.value} is at {place} and elsewhere")
                if polled:
                    self.commit()
            self.consumer.close()
        except Exception as error:
            failures.append(f"{self.name}: {error!r}")

    def commit(self):
        try:
            self.consumer.commit()
        except (CommitFailedError, RebalanceInProgressError) as error:
            print(f"{self.name} could not commit: {error!r}", flush=True)

    def on_partitions_assigned(self, assigned):
        self.owned |= set(assigned)

    def on_partitions_revoked(self, revoked):
        self.owned -= set(revoked)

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
        producer = KafkaProducer(bootstrap_servers=BOOTSTRAP, enable_idempotence=True, linger_ms=5)
        at = 0
        while not self.is_stopped:
            value = f"live-{at}".encode()
            sent = producer.send(TOPIC, value, value)
            sent.add_callback(lambda _, value=value: self.acknowledged.add(value))
            sent.add_errback(lambda error, value=value: failures.append(f"{value}: {error!r}"))
            at += 1
            time.sleep(0.002)
        producer.close()

    def stop(self):
        self.is_stopped = True
        self.join()


def group():
    read = {}
    first, second = Member("first", read), Member("second", read)
    until("partitions for both members", lambda: first.owned and second.owned and len(first.owned | second.owned) == PARTITIONS, failures)
    writer = Writer()
    until("first records", lambda: len(read) > len(CODECS) * PER_CODEC, failures)
    [coordinator] = admin.client._manager.run(admin.client._find_coordinator_ids, [TOPIC]).values()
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
    return {partition: each.offset for partition, each in admin.list_group_offsets(TOPIC)[TOPIC].items()}


def offsets():
    ends = admin.list_partition_offsets({each: OffsetSpec.LATEST for each in ALL})
    check("committed offsets", {partition: each.offset for partition, each in ends.items()}, committed())
    until("group without members", lambda: not admin.describe_groups([TOPIC])[TOPIC]["members"])
    admin.alter_group_offsets(TOPIC, {ALL[0]: OffsetAndMetadata(7, "set back", -1)})
    check("an offset that was set back", 7, committed()[ALL[0]])
    admin.delete_group_offsets(TOPIC, [ALL[0]])
    check("offsets once one is deleted", set(ALL[1:]), {partition for partition, offset in committed().items() if offset >= 0})
    deleted = admin.delete_records({ALL[0]: 5})
    check("the log's start once records are deleted", 5, deleted[ALL[0]]["low_watermark"])
    check("groups", True, TOPIC in [each["group_id"] for each in admin.list_groups()])
    admin.delete_groups([TOPIC])
    admin.delete_topics([TOPIC])
    until("end of the topic", lambda: TOPIC not in admin.list_topics())
    print("listed, altered and deleted offsets, records, the group and the topic", flush=True)


create_topic()
produce_and_consume()
transactions()
group()
admin.renew()
offsets()
admin.close()
