/** Lists the batches that a failover has rolled back, so that `flotilla link export` can tell them from those that the source aborted. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { FlotillaError } from '../../../base/errors.ts';
import type { Call } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import type { ListRolledBackRequest, ListRolledBackResponseSchema } from '../../../gen/flotilla/v1/link_cut_pb.ts';
import { endOfCopies } from '../../../queue/mirror.ts';
import { readTransactionalBatches } from './rollback.ts';

/** One page covers at most this many reads of the log. */
const READS_PER_PAGE = 16;

interface TransactionPart {
  readonly producerId: number;
  readonly baseOffset: number;
  nextOffset: number;
  readonly kind: 'records' | 'commit' | 'abort';
}

/** @throws CLUSTER_AUTHORIZATION_FAILED, NOT_LEADER_OR_FOLLOWER, LEADER_NOT_AVAILABLE, and the errors of reading the log. */
export async function listRolledBack(
  { authorizer, partitions }: BrokerContext,
  { caller }: Call,
  request: ListRolledBackRequest,
): Promise<MessageInitShape<typeof ListRolledBackResponseSchema>> {
  authorizer.require(caller, 'describe-links');
  const partition = partitions.find(partitions.topicIdOf(request.topic), request.partition);
  partition.checkReader(0, true);
  if (!partition.mirror?.promotion?.isAtCut) return {};
  const promoted = partition.state.queues?.mirror;
  if (promoted?.phase !== 'promoted' || !partition.state.isCurrent)
    throw new FlotillaError('LEADER_NOT_AVAILABLE', `${request.topic}/${request.partition} has not finished its failover. Try again.`);

  // The failover's own markers follow the copied records, so their transactions are those that reach beyond these.
  const ended = partition.abortedBetween(promoted.offset, endOfCopies(promoted));
  const firstOffsets = new Map(ended.map(({ producerId, firstOffset }) => [producerId, firstOffset]));
  const parts: TransactionPart[] = [];
  let offset = ended.length === 0 ? promoted.offset : Math.max(request.fromOffset, promoted.stableOffset);
  for (let reads = 0; reads < READS_PER_PAGE && offset < promoted.offset; reads++) {
    const { batches, nextOffset } = await readTransactionalBatches(partition, offset, promoted.offset);
    for (const { marker, ...batch } of batches) {
      if (batch.baseOffset < (firstOffsets.get(batch.producerId) ?? Number.POSITIVE_INFINITY)) continue;
      addPart(parts, { ...batch, kind: marker?.outcome ?? 'records' });
    }
    offset = nextOffset;
  }
  return offset < promoted.offset ? { parts, nextOffset: offset } : { parts };
}

function addPart(parts: TransactionPart[], part: TransactionPart): void {
  const last = parts.at(-1);
  const continues = last?.kind === 'records' && part.kind === 'records' && last.producerId === part.producerId;
  if (continues && last.nextOffset === part.baseOffset) last.nextOffset = part.nextOffset;
  else parts.push(part);
}
