"""Transactions with confluent-kafka (librdkafka): BOOTSTRAP TOPIC [CONSUMER-PROPERTY=VALUE ...].

The lines that it prints and reads are described in ../tour.ts.
"""
import sys

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

from steps import ask, check, until

BOOTSTRAP, PREFIX, *MORE = sys.argv[1:]
CLIENT = {"bootstrap.servers": BOOTSTRAP}
READER = {**CLIENT, "isolation.level": "read_committed", "auto.offset.reset": "earliest", "enable.auto.commit": False}


def send(producer, topic, values):
    for value in values:
        producer.produce(topic, value, partition=0)
    check("records that were not sent", 0, producer.flush(60))


def begun(topic, value, timeout_ms=60_000):
    """A producer whose open transaction has one record. Its transactional id is the name of the topic."""
    producer = Producer({**CLIENT, "transactional.id": topic, "transaction.timeout.ms": timeout_ms})
    producer.init_transactions(60)
    producer.begin_transaction()
    send(producer, topic, [value])
    return producer


def until_read(topic, expected):
    consumer = Consumer({**READER, "group.id": "nobody"})
    consumer.assign([TopicPartition(topic, 0, 0)])
    read = []

    def all_read():
        read.extend(each.value().decode() for each in consumer.consume(1000, timeout=0.1))
        return len(read) >= len(expected)

    until(f"records in {topic}", all_read)
    check(f"records of {topic}", expected, read)
    consumer.close()


def is_fenced(producer):
    try:
        producer.commit_transaction(60)
    except KafkaException as error:
        return error.args[0].code() == KafkaError._FENCED
    return False


def fencing():
    topic = f"{PREFIX}-fencing"
    former = begun(topic, "of the former owner")
    owner = begun(topic, "of the new owner")
    check("whether the former owner is fenced", True, is_fenced(former))
    owner.commit_transaction(60)
    until_read(topic, ["of the new owner"])


def timeout():
    topic = f"{PREFIX}-timeout"
    send(Producer(CLIENT), topic, ["before it"])
    slow = begun(topic, "too slow", 3_000)
    send(Producer(CLIENT), topic, ["behind it"])
    until_read(topic, ["before it", "behind it"])
    check("whether the slow producer is fenced", True, is_fenced(slow))
    begun(topic, "in time").commit_transaction(60)
    until_read(topic, ["before it", "behind it", "in time"])


def copy():
    """Copies a topic. Every third transaction aborts, and each broker dies while a transaction is open."""
    source, target = f"{PREFIX}-input", f"{PREFIX}-output"
    values = [str(each) for each in range(50)]
    send(Producer({**CLIENT, "enable.idempotence": True}), source, values)
    member = Consumer({**READER, "group.id": source, **dict(each.split("=", 1) for each in MORE)})
    member.subscribe([source])
    producer = Producer({**CLIENT, "transactional.id": target})
    producer.init_transactions(60)
    done = 0
    for round in range(1, 8):
        records = member.consume(10, timeout=60)
        check("offsets that were read", list(range(done, done + 10)), [each.offset() for each in records])
        producer.begin_transaction()
        send(producer, target, [each.value() for each in records])
        if round <= 3:
            ask(f"kill {round}")
        producer.send_offsets_to_transaction([TopicPartition(source, 0, done + 10)], member.consumer_group_metadata(), 60)
        if round % 3 == 0:
            producer.abort_transaction(60)
            member.seek(TopicPartition(source, 0, done))
        else:
            producer.commit_transaction(60)
            done += 10
        if round <= 3:
            ask(f"start {round}")
    check("the committed offset", len(values), member.committed([TopicPartition(source, 0)], 60)[0].offset)
    member.close()
    until_read(target, values)


fencing()
timeout()
copy()
print("all transactions were as they should be", flush=True)
