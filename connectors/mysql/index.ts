/** Change data capture for MySQL and MariaDB. docs/connect/mysql-changes.md is its manual. Start reading at `capture.ts`. */
import { defineSource } from 'flotilla/connect';
import { isSnapshotPartition, signalProblem, snapshotOffsetProblem } from '../common/debezium/incremental/keys.ts';
import { withRevision } from '../common/debezium/resync/corrections.ts';
import { describeChangeEvent } from '../common/debezium/row-kinds.ts';
import { isTopicPartition, topicOffsetProblem, withTopicNames } from '../common/debezium/topic-names.ts';
import { capture } from './capture.ts';
import { checkConfig, SETTINGS, takesSnapshots } from './config.ts';
import type { Flavor } from './gtids.ts';
import { parseOffset } from './position.ts';
import { openTable } from './source-table.ts';
import { validate } from './validate.ts';

function define(connector: Flavor, product: string, className: string) {
  return defineSource({
    name: `${connector}-changes`,
    classes: [`io.debezium.connector.${connector}.${className}`],
    doc: `Writes the rows of a ${product} server to topics, and then each change to them.`,
    guarantee: (config) =>
      connector === 'mysql' && takesSnapshots(config) && config['snapshot.locking.mode'] === 'none' ? 'at-least-once' : 'exactly-once',
    config: SETTINGS,
    check: checkConfig,
    validate,
    openTable: (context, name) => openTable(context, connector, name),
    // The server disconnects a reader when another one comes with its id.
    claims: ({ 'snapshot.mode': mode, 'database.server.id': id, 'database.hostname': host, 'database.port': port }) =>
      mode === 'initial_only' || id === undefined ? [] : [{ key: 'database.server.id', what: `the server id ${id} at ${host}:${port}` }],
    read: (context) => withTopicNames(context, (topics) => withRevision(context, capture(context, connector, topics))),
    describeRow: describeChangeEvent,
    checkSignal: signalProblem,
    checkOffset(partition, offset, { 'topic.prefix': server }) {
      if (isSnapshotPartition(partition, server)) return snapshotOffsetProblem(offset);
      if (isTopicPartition(partition, server)) return topicOffsetProblem(offset);
      if (partition['server'] !== server) return `The partition must be ${JSON.stringify({ server })}.`;
      // The other partitions hold table definitions, which are checked against the position when they are read.
      if (Object.keys(partition).length > 1 || parseOffset(offset)) return undefined;
      return 'The offset needs a file and a pos, as in {"file": "binlog.000003", "pos": 157}. It may have the gtids before them.';
    },
  });
}

export const mysqlChanges = define('mysql', 'MySQL', 'MySqlConnector');
export const mariadbChanges = define('mariadb', 'MariaDB', 'MariaDbConnector');
