"""Calls a server with ksql-python-ng, and prints what it got as JSON."""
import json
import sys

from ksql import KSQLAPI
from ksql.errors import KSQLError

client = KSQLAPI(sys.argv[1], timeout=60)
earliest = {"ksql.streams.auto.offset.reset": "earliest"}
client.ksql("CREATE STREAM visits (page STRING, n BIGINT) WITH (KAFKA_TOPIC='visit_log', VALUE_FORMAT='JSON', PARTITIONS=1)")
got = {"acks": client.inserts_stream("visits", [{"page": "a", "n": 2**53 + 1}, {"page": "b", "n": 2}])}
for name, sql in {"pull": "SELECT * FROM visits", "push": "SELECT * FROM visits EMIT CHANGES LIMIT 2"}.items():
    got[name] = [f"{row['PAGE']} {row['N']}" for row in client.query(sql, stream_properties=earliest, use_http2=True, parse=True)]
got["items"] = json.loads("".join(client.query("SELECT page FROM visits EMIT CHANGES LIMIT 1", stream_properties=earliest)))
misspelled = "SELECT page, number AS n FROM visit_log"
got["warned"] = [
    [f"{row['PAGE']} {row['N']}" for row in client.query(sql, stream_properties=earliest, use_http2=True, parse=True)]
    for sql in (misspelled, f"{misspelled} EMIT CHANGES LIMIT 2")
]
got["warnedItems"] = json.loads("".join(client.query(misspelled)))
try:
    client.ksql("DROP STREAM visit")
except KSQLError as error:
    got["error"] = str(error)
print(json.dumps(got))
