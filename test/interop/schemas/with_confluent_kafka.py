"""The serializers of confluent-kafka. clients.long.test.ts describes what this program does."""
import json
import sys
from pathlib import Path

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient, SchemaRegistryError
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, json_format, message_factory

bootstrap, shop, descriptors, prefix, types = sys.argv[1:]
registry = SchemaRegistryClient({"url": "http://" + bootstrap.split(",")[0]})
producer = Producer({"bootstrap.servers": bootstrap})
MESSAGES = message_factory.GetMessages(descriptor_pb2.FileDescriptorSet.FromString(Path(descriptors).read_bytes()).file)
Order = MESSAGES["shop.Order"]
ORDER = {"id": "other", "total": {"cents": 2}}
INCOMPATIBLE = {"AVRO": '"string"', "JSON": '{"type":"string"}', "PROTOBUF": 'syntax = "proto3"; package other; message Note {}'}


def serdes(kind):
    if kind == "AVRO":
        return AvroSerializer(registry, Path(shop, "order.avsc").read_text()), AvroDeserializer(registry), ORDER
    if kind == "JSON":
        schema = Path(shop, "order.json").read_text()
        return JSONSerializer(schema, registry), JSONDeserializer(schema, schema_registry_client=registry), ORDER
    return ProtobufSerializer(Order, registry), ProtobufDeserializer(Order, schema_registry_client=registry), Order(**ORDER)


def send(topic, value):
    """Sends a record, and returns the name of the error, or None."""
    errors = []
    producer.produce(topic, value, on_delivery=lambda error, _: errors.append(error and error.name()))
    producer.flush()
    return errors[0]


def read(topic, count):
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": topic, "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0)])
    values = [message.value() for message in consumer.consume(count, 60)]
    consumer.close()
    return values


def try_type(kind):
    serialize, deserialize, order = serdes(kind)
    ours, theirs = (f"{prefix}-{kind}-{first}" for first in ("sdk", "other"))
    for topic in (ours, theirs):
        error = send(topic, serialize(order, SerializationContext(topic, MessageField.VALUE)))
        assert error is None, error
    orders = [deserialize(value, SerializationContext(ours, MessageField.VALUE)) for value in read(ours, 2)]
    orders = [each if isinstance(each, dict) else json_format.MessageToDict(each) for each in orders]
    try:
        incompatible = registry.register_schema(theirs + "-value", Schema(INCOMPATIBLE[kind], kind))
    except SchemaRegistryError as error:
        incompatible = error.http_status_code
    texts = [f"{each['id']} {each['total']['cents']}" for each in orders]
    return {"read": texts, "incompatible": incompatible, "unframed": send(theirs, b"no schema")}


def try_messages_after_map():
    ours, theirs = (SerializationContext(f"{prefix}-{first}", MessageField.VALUE) for first in ("sdk", "other"))
    parcel = MESSAGES["shop.Parcel"]
    messages = [parcel.Sent(to="other"), parcel.Returned(why="other")]
    for message in messages:
        error = send(theirs.topic, ProtobufSerializer(type(message), registry)(message, theirs))
        assert error is None, error
    deserializers = [ProtobufDeserializer(type(message), schema_registry_client=registry) for message in messages]
    return [json_format.MessageToDict(each(value, ours)) for each, value in zip(deserializers, read(ours.topic, 2))]


print(json.dumps(try_messages_after_map() if types == "after-map" else {kind: try_type(kind) for kind in types.split(",")}))
