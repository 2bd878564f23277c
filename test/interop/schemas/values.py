"""Writes and reads values with Confluent's serializers, which use fastavro and protobuf. values.e2e.test.ts describes the tests.

The job is JSON on stdin. It has each value as a Python expression, so that no JSON comes between Python's types and the bytes.
"""
import json
import sys
from datetime import date, datetime, time, timezone
from decimal import Decimal
from math import inf
from pathlib import Path
from uuid import UUID

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.common.protobuf import decimal_to_protobuf
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import any_pb2, descriptor_pb2, descriptor_pool, message_factory, timestamp_pb2, wrappers_pb2
from google.type import date_pb2, decimal_pb2, money_pb2, timeofday_pb2

job = json.load(sys.stdin)
registry = SchemaRegistryClient({"url": "http://" + job["bootstrap"]})
context = SerializationContext(job["topic"], MessageField.VALUE)
utc = timezone.utc


def packed(message):
    result = any_pb2.Any()
    result.Pack(message)
    return result


if "descriptors" in job:
    # Only the last file is the test's. Its imports come from Google's and Confluent's packages.
    file = descriptor_pb2.FileDescriptorSet.FromString(Path(job["descriptors"]).read_bytes()).file[-1]
    messages = descriptor_pool.Default().AddSerializedFile(file.SerializeToString()).message_types_by_name
    Row, Box = (message_factory.GetMessageClass(messages[name]) for name in ("Row", "Box"))
    # The deserializer gets no registry, because it cannot load a writer's schema that imports google/type/decimal.proto.
    serialize, deserialize = ProtobufSerializer(Row, registry), ProtobufDeserializer(Row)
else:
    Row = dict
    serialize, deserialize = AvroSerializer(registry, job["schema"]), AvroDeserializer(registry, job["schema"])


def write():
    errors = []
    producer = Producer({"bootstrap.servers": job["bootstrap"]})
    for row in job["rows"]:
        producer.produce(context.topic, serialize(eval(row), context), on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    assert not any(errors), errors


def shown(value):
    """Unlike ==, this tells 1 from 1.0, and 1.5 from 1.50."""
    return {name: repr(field) for name, field in value.items()} if isinstance(value, dict) else str(value)


def read():
    consumer = Consumer({"bootstrap.servers": job["bootstrap"], "group.id": context.topic, "enable.auto.commit": False})
    consumer.assign([TopicPartition(context.topic, 0, job["offset"])])
    values = [deserialize(message.value(), context) for message in consumer.consume(len(job["rows"]), 60)]
    consumer.close()
    return {"read": [shown(value) for value in values], "expected": [shown(eval(row)) for row in job["rows"]]}


print(json.dumps(read() if "offset" in job else write()))
