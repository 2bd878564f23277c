"""
A tour (see tour.ts) in which a streaming query of Spark copies a topic that has committed and aborted transactions. Each broker is killed
in turn. Then the query stops, the topic grows, and the query goes on from its checkpoint. Last, a batch query starts at a timestamp.

The further arguments are a directory for the checkpoint, and the directory with the jars of Spark's Kafka connector.
"""

import sys
import time
from pathlib import Path

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic
from pyspark.sql import SparkSession

bootstrap, name, directory, jars = sys.argv[1:]
INPUT, OUTPUT = f'{name}-input', f'{name}-output'
PARTITIONS = 3
STAGE = 60
CLIENT = {'bootstrap.servers': bootstrap, 'log_level': 2}
SOURCE = {'kafka.bootstrap.servers': bootstrap, 'kafka.isolation.level': 'read_committed'}

sent = 0
copied = []


def write(partitions):
    """Commits the next numbers, between two transactions that are aborted."""
    global sent
    # A new producer knows of new partitions.
    producer = Producer({**CLIENT, 'transactional.id': name})
    producer.init_transactions()
    for commits in (False, True, False):
        producer.begin_transaction()
        for number in range(sent, sent + STAGE):
            producer.produce(INPUT, str(number if commits else -1), partition=number % partitions)
        producer.flush()
        if commits:
            producer.commit_transaction()
        else:
            producer.abort_transaction()
    sent += STAGE


def start_query():
    source = {**SOURCE, 'subscribe': INPUT, 'startingOffsets': 'earliest', 'maxOffsetsPerTrigger': 100}
    records = spark.readStream.format('kafka').options(**source).load()
    sink = {'kafka.bootstrap.servers': bootstrap, 'topic': OUTPUT, 'checkpointLocation': f'{directory}/checkpoint'}
    return records.selectExpr('value AS key', 'value').writeStream.format('kafka').options(**sink).start()


def await_copies(query):
    deadline = time.monotonic() + 180
    while len(set(copied)) < sent:
        if not query.isActive:
            raise RuntimeError(f'The query has ended: {query.exception()}')
        if time.monotonic() > deadline:
            raise TimeoutError(f'{len(copied)} of {sent} records were copied')
        copied.extend(int(record.value()) for record in reader.consume(STAGE, 0.1) if record.error() is None)


def stop(query):
    """A batch that is cut off would be written again after the restart, because Spark's sink has no transactions."""
    query.processAllAvailable()
    query.stop()


def led_by(broker):
    topics = admin.list_topics(timeout=60).topics
    return sum(partition.leader == broker for topic in (INPUT, OUTPUT) for partition in topics[topic].partitions.values())


def command(line):
    print(line, flush=True)
    sys.stdin.readline()


def survive(query, broker):
    led, before = led_by(broker), len(copied)
    # The query has work in hand when the broker dies, and gets more while it is down.
    write(PARTITIONS)
    command(f'kill {broker}')
    write(PARTITIONS)
    await_copies(query)
    progress = f'{before} records copied before and {len(copied) - before} meanwhile'
    print(f'broker {broker}: led {led} partitions and then {led_by(broker)}, with {progress}')
    command(f'start {broker}')


def expect_numbers(first, **options):
    numbers = sorted(int(row.value) for row in spark.read.format('kafka').options(**SOURCE, **options).load().collect())
    if numbers != list(range(first, sent)):
        raise AssertionError(f'Expected {first} to {sent - 1} from {options}, and got {numbers}')


admin = AdminClient(CLIENT)
for created in admin.create_topics([NewTopic(INPUT, PARTITIONS), NewTopic(OUTPUT, PARTITIONS)]).values():
    created.result()
reader = Consumer({**CLIENT, 'group.id': name, 'enable.auto.commit': False})
reader.assign([TopicPartition(OUTPUT, index, OFFSET_BEGINNING) for index in range(PARTITIONS)])
settings = {
    'spark.master': 'local[2]',
    'spark.jars': ','.join(map(str, Path(jars).glob('*.jar'))),
    'spark.local.dir': directory,
    'spark.sql.warehouse.dir': f'{directory}/warehouse',
    'spark.ui.enabled': 'false',
    'spark.ui.showConsoleProgress': 'false',
    'spark.log.level': 'ERROR',
    'spark.driver.extraJavaOptions': '-XX:+UseSerialGC -XX:TieredStopAtLevel=1',
}
spark = SparkSession.builder.config(map=settings).getOrCreate()

running = start_query()
write(PARTITIONS)
await_copies(running)
for victim in (1, 2, 3):
    survive(running, victim)
stop(running)

admin.create_partitions([NewPartitions(INPUT, PARTITIONS + 1)])[INPUT].result()
first_later, pause = sent, time.time_ns() // 1_000_000
write(PARTITIONS + 1)
running = start_query()
await_copies(running)
stop(running)

expect_numbers(0, subscribe=OUTPUT)
expect_numbers(first_later, subscribe=INPUT, startingTimestamp=pause)
spark.stop()
reader.close()
print(f'each of {sent} records was copied once')
