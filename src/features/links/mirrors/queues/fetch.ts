/** Fetches the updates of mirrors' queues from one broker of the source, without applying them. */
import { concat, lengthOf } from '../../../../base/bytes.ts';
import { FlotillaError } from '../../../../base/errors.ts';
import { type QueueUpdate, QueueUpdateKind } from '../../../../gen/flotilla/v1/link_queues_pb.ts';
import type { Mirror, SourceLocation } from '../mirror.ts';
import type { callSource } from '../source-call.ts';
import type { QueueView } from './portable.ts';
import { MAX_ASKED } from './protocol.ts';

const MAX_STATE_BYTES = 1 << 30;
/** A batch takes no further answer once its updates have this many bytes. */
const BATCH_BYTES = 64 << 20;

/** How to call one broker of the source for updates of queue state, and with which options. */
export interface QueuePull {
  readonly ask: (of: Parameters<typeof callSource>[2]) => Promise<QueueUpdate[]>;
  readonly groupFilter: string;
  readonly isFinal: boolean;
  /** Which parts of the source's queue state this cluster accepts. */
  readonly view: QueueView;
}

/** A mirror, with the source's leader that is verified to have all of its records. */
export interface LocatedMirror {
  readonly mirror: Mirror;
  readonly location: SourceLocation;
}

export interface UpdateBatch {
  /** Each mirror's updates, in order. An update with a state has all its parts, and one with a problem is the last. */
  readonly updates: ReadonlyMap<Mirror, readonly QueueUpdate[]>;
  /** The mirrors for which the source has more. */
  readonly left: readonly LocatedMirror[];
}

/** Fetches updates until the source has no more, the batch is full, or `isOver` returns true. @throws The errors of LinkSource. */
export async function fetchUpdates(pull: QueuePull, mirrors: readonly LocatedMirror[], isOver: () => boolean): Promise<UpdateBatch> {
  const { ask, groupFilter, isFinal } = pull;
  const updates = new Map<Mirror, QueueUpdate[]>();
  let left = mirrors;
  let bytes = 0;
  while (left.length > 0 && bytes < BATCH_BYTES && !isOver()) {
    const asked = left.slice(0, MAX_ASKED);
    const copies = asked.map(({ mirror, location: { topicId, partition, leaderEpoch } }) => {
      const position = updates.get(mirror)?.at(-1)?.position ?? mirror.partition.state.queues?.copy;
      return { topicId, partition, leaderEpoch: Math.max(0, leaderEpoch), position };
    });
    const answers = await ask({ case: 'queueUpdates', value: { groupFilter, isFinal, copies, takesExpired: true } });
    if (answers.length !== asked.length) throw sourceFailed('has left partitions out');
    const unfinished: LocatedMirror[] = [];
    for (const [at, located] of asked.entries()) {
      const update = answers[at] as QueueUpdate;
      const isPutOff = update.kind === QueueUpdateKind.UNSPECIFIED && update.problem === '';
      if (isPutOff || (update.kind === QueueUpdateKind.CHANGES && update.hasMore)) unfinished.push(located);
      if (isPutOff) continue;
      const data = update.kind === QueueUpdateKind.STATE ? await fetchWholeState(pull, update) : update.data;
      updates.set(located.mirror, [...(updates.get(located.mirror) ?? []), { ...update, data }]);
      bytes += data.length;
    }
    left = [...left.slice(MAX_ASKED), ...unfinished];
  }
  return { updates, left };
}

async function fetchWholeState({ ask }: QueuePull, first: QueueUpdate): Promise<Uint8Array> {
  const parts = [first.data];
  for (let { hasMore } = first; hasMore;) {
    const at = lengthOf(parts);
    if (at > MAX_STATE_BYTES) throw sourceFailed(`has queues of more than ${MAX_STATE_BYTES} bytes in one partition`);
    const [next] = await ask({ case: 'queuePart', value: { transfer: first.transfer, at } });
    if (!next?.data.length) throw sourceFailed('has left out a part of the queues');
    parts.push(next.data);
    hasMore = next.hasMore;
  }
  return concat(parts);
}

export function sourceFailed(what: string): FlotillaError {
  return new FlotillaError('LINK_SOURCE_FAILED', `The source ${what}.`);
}
