import { FlotillaError } from '../../../base/errors.ts';
import { quoted } from '../../../base/format-value.ts';
import type { MetadataImage } from '../../../metadata/image.ts';

/**
 * Turns the error for an unknown transactional id into PRODUCER_FENCED, in a cluster that has promoted topics.
 *
 * When Flink restores a savepoint, it commits that savepoint's transactions again. After a move to this cluster, their ids are unknown
 * here. Flink fails permanently on an unknown id, but continues after PRODUCER_FENCED. The replacement cannot hide an unfinished local
 * transaction, because an id with such a transaction does not expire.
 */
export function fencedIfMoved(error: unknown, transactionalId: string, { topics }: MetadataImage): unknown {
  const isUnknown = error instanceof FlotillaError && error.code === 'INVALID_PRODUCER_ID_MAPPING';
  if (!isUnknown || ![...topics.values()].some(({ mirror }) => mirror?.promotion !== undefined)) return error;
  const why = 'If its transaction began in the cluster that a link has copied, it ended there, or was aborted by the failover';
  return new FlotillaError('PRODUCER_FENCED', `Transactional id ${quoted(transactionalId)} is unknown here. ${why}.`);
}
