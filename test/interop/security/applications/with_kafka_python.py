"""The application of contract.ts with kafka-python."""
import base64
import json
import logging
import urllib.request

from kafka import KafkaConsumer, KafkaProducer
from kafka.net.sasl.oauth import AbstractTokenProvider

from contract import PARTITIONS, RECORDS, fail, given, got, numbers, read, run


class Tokens(AbstractTokenProvider):
    def token(self):
        basic = base64.b64encode(f"{given['user']}:{given['password']}".encode()).decode()
        request = urllib.request.Request(given["tokens"], b"grant_type=client_credentials", {"Authorization": f"Basic {basic}"})
        with urllib.request.urlopen(request) as answer:
            return json.load(answer)["access_token"]


def login():
    if given["mechanism"] == "certificate":
        return {"security_protocol": "SSL", "ssl_certfile": given["cert"], "ssl_keyfile": given["key"]}
    sasl = {"security_protocol": "SASL_SSL", "sasl_mechanism": given["mechanism"]}
    if given["mechanism"] == "OAUTHBEARER":
        return {**sasl, "sasl_oauth_token_provider": Tokens()}
    return {**sasl, "sasl_plain_username": given["user"], "sasl_plain_password": given["password"]}


SETTINGS = {"bootstrap_servers": given["bootstrap"], "ssl_cafile": given["ca"], **login()}


def produce():
    producer = KafkaProducer(**SETTINGS)
    for at in numbers():
        producer.send(given["topic"], str(at).encode(), partition=at % PARTITIONS).add_errback(fail)
    producer.close()


def consume():
    consumer = KafkaConsumer(given["topic"], group_id=given["group"], auto_offset_reset="earliest", **SETTINGS)
    while len(read) < RECORDS:
        # A poll that times out can lose the assignment. See the known problems in docs/kafka-compatibility.md.
        for records in consumer.poll(120_000).values():
            for record in records:
                got(record.value)
    consumer.close()


class Failures(logging.Handler):
    """kafka-python only logs a refused login, a lost connection and a topic that its consumer may not see."""

    def emit(self, record):
        fail(record.getMessage())


logging.getLogger("kafka").addHandler(Failures(logging.ERROR))
run(produce, consume)
