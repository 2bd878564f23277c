/** Kafka's isolation levels. */
import type { Isolation } from '../broker/partition/partition.ts';

const READ_COMMITTED = 1;

export function isolationOf(level: number): Isolation {
  return level === READ_COMMITTED ? 'read_committed' : 'read_uncommitted';
}
