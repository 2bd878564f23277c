/** The settings of transactions and idempotent producers: part of the table in keys.ts. */

import type { Fields } from './fields.ts';
import type { ConfigKey } from './value.ts';
import { INT32_MAX } from './value.ts';

export const transactionKeys = [
  {
    key: 'transaction.state.log.num.partitions',
    field: 'topicPartitions',
    type: 'int',
    default: '12',
    min: 1,
    max: 10_000,
    dynamic: false,
    doc: 'Number of partitions of __transaction_state. The first transactional producer creates that topic, and the number never changes.',
  },
  {
    key: 'transaction.state.log.replication.factor',
    field: 'topicReplicas',
    type: 'int',
    default: '3',
    min: 1,
    max: 7,
    dynamic: true,
    doc: 'Number of replicas of __transaction_state. A cluster with fewer machines uses fewer until it grows.',
  },
  {
    key: 'transaction.max.timeout.ms',
    field: 'maxTimeoutMs',
    type: 'duration',
    default: '15m',
    min: 1,
    max: INT32_MAX,
    dynamic: true,
    doc: 'Maximum transaction timeout that a producer may request.',
  },
  {
    key: 'transactional.id.expiration.ms',
    field: 'idExpirationMs',
    type: 'duration',
    default: '7d',
    min: 1,
    max: INT32_MAX,
    dynamic: true,
    doc: 'How long a coordinator keeps an unused transactional id.',
  },
  {
    key: 'transaction.remove.expired.transaction.cleanup.interval.ms',
    field: 'expirationIntervalMs',
    type: 'duration',
    default: '1h',
    min: 1,
    max: INT32_MAX,
    dynamic: true,
    doc: 'How often expired transactional ids are removed.',
  },
  {
    key: 'producer.id.expiration.ms',
    field: 'producerExpirationMs',
    type: 'duration',
    default: '1d',
    min: 1,
    max: INT32_MAX,
    dynamic: true,
    doc: 'How long a partition remembers an idle producer at least, to recognise its retries. Keep it above the delivery timeout of producers.',
  },
  {
    key: 'producer.id.expiration.check.interval.ms',
    field: 'producerExpirationIntervalMs',
    type: 'duration',
    default: '10m',
    min: 1,
    max: INT32_MAX,
    dynamic: true,
    doc: 'How often partitions forget expired producers.',
  },
] as const satisfies readonly ConfigKey[];

/** The broker's settings for transactions and idempotent producers. Times are in milliseconds. */
export type TransactionConfig = Fields<(typeof transactionKeys)[number]>;
