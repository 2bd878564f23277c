#!/usr/bin/env bash
# Runs a worker with TLS, a login, a connector and a persistent query once, to fill the image's compile cache. It leaves no other files.
set -euo pipefail
mkdir /tmp/first && cd /tmp/first
flotilla security init . --hosts 127.0.0.1 --password-file password >/dev/null
NODE_OPTIONS=--max-semi-space-size=8 flotilla start --config broker-1/broker.yaml &
broker=$!
export FLOTILLA_PROFILE=/tmp/first/client/profile.yaml
flotilla cluster health --wait --timeout 120
export FLOTILLA_LISTENERS=https://127.0.0.1:8083 FLOTILLA_LISTENERS_HTTPS_SSL_KEYSTORE_LOCATION=broker-1/keystore.pem
flotilla worker --set flotilla.connect.file.roots=. --set flotilla.sql.state.dir=state &
worker=$!
timeout 120 bash -c 'until /flotilla/deploy/worker/health.sh 2>/dev/null; do sleep 0.5; done'
echo one >lines
echo '{"name": "first", "config": {"connector.class": "FileStreamSource", "file": "lines", "topic": "lines"}}' | flotilla connect create - --timeout 120
# This loads every shipped connector.
flotilla connect plugins
# The query loads the native code of its store, so the build fails if the image lacks it.
timeout 120 flotilla sql -e "CREATE STREAM words (word STRING) WITH (KAFKA_TOPIC = 'words', FORMAT = 'JSON', PARTITIONS = 1);
  CREATE TABLE counts AS SELECT word, COUNT(*) AS times FROM words GROUP BY word;
  INSERT INTO words VALUES ('one');
  SELECT * FROM counts EMIT CHANGES LIMIT 1;"
# A thread saves its compiled code after three seconds.
sleep 3
for process in "$worker" "$broker"; do kill "$process" && wait "$process"; done
rm -r /tmp/first
