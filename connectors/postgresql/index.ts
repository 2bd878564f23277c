/** Change data capture for PostgreSQL. docs/connect/postgresql-changes.md is its manual, and `capture.ts` is the place to start reading. */
import { defineSource } from 'flotilla/connect';
import { isSnapshotPartition, signalProblem, snapshotOffsetProblem } from '../common/debezium/incremental/keys.ts';
import { withRevision } from '../common/debezium/resync/corrections.ts';
import { describeChangeEvent } from '../common/debezium/row-kinds.ts';
import { isTopicPartition, topicOffsetProblem, withTopicNames } from '../common/debezium/topic-names.ts';
import { capture } from './capture.ts';
import { checkConfig, SETTINGS } from './config.ts';
import { parseOffset } from './position.ts';
import { openTable } from './source-table.ts';
import { fingerprintOffsetProblem, isFingerprintPartition } from './staleness/stored.ts';
import { validate } from './validate.ts';

export const postgresqlChanges = defineSource({
  name: 'postgresql-changes',
  classes: ['io.debezium.connector.postgresql.PostgresConnector'],
  doc: 'Writes the rows of a PostgreSQL database to topics, and then each change to them.',
  guarantee: 'exactly-once',
  config: SETTINGS,
  check: checkConfig,
  validate,
  openTable,
  // Claims the slot, because a second connector that used it would consume the changes while the first is stopped.
  claims: ({ 'snapshot.mode': mode, 'slot.name': slot, 'database.hostname': host, 'database.port': port }) =>
    mode === 'initial_only' ? [] : [{ key: 'slot.name', what: `the replication slot ${slot} at ${host}:${port}` }],
  read: (context) => withTopicNames(context, (topics) => withRevision(context, capture(context, topics))),
  describeRow(record, config) {
    const kind = describeChangeEvent(record, config);
    // An update with a placeholder does not replace the earlier record that has the value.
    return kind === undefined || config['unavailable.value.placeholder'] === undefined ? kind : 'change';
  },
  checkSignal: signalProblem,
  checkOffset(partition, offset, { 'topic.prefix': server }) {
    if (isSnapshotPartition(partition, server)) return snapshotOffsetProblem(offset);
    if (isFingerprintPartition(partition, server)) return fingerprintOffsetProblem(partition, offset);
    if (isTopicPartition(partition, server)) return topicOffsetProblem(offset);
    if (partition['server'] !== server || Object.keys(partition).length > 1) return `The partition must be ${JSON.stringify({ server })}.`;
    return parseOffset(offset) ? undefined : 'The offset needs an lsn. It, lsn_commit and txId are whole numbers, as in {"lsn": 24023128}.';
  },
});
