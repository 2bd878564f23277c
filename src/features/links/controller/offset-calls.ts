/** Sends the group offsets that a link has read at its source cluster from the controller to this cluster's group coordinators. */
import { FlotillaError } from '../../../base/errors.ts';
import type { BrokerId } from '../../../base/ids.ts';
import { OFFSETS_TOPIC } from '../../../base/internal-topics.ts';
import { withTimeout } from '../../../base/timeout.ts';
import { coordinatingPartition } from '../../../broker/coordinators/host.ts';
import { imageOfTopic } from '../../../broker/coordinators/topic.ts';
import type { CoordinatorCopy, CopyOffsetsRequest, GroupCopy, OffsetsWritten } from './offset-writes.ts';
import type { SyncRound } from './sync.ts';

const CALL_MS = 5_000;
/** The size limit of one call, which holds about 100,000 offsets. It also bounds the entry that a coordinator writes. */
const CALL_BYTES = 2 << 20;

/** Groups' offsets that were read at a link's source, to be written by this cluster's group coordinators. */
export interface OffsetsToSend extends Pick<CopyOffsetsRequest, 'readAtMs' | 'topics'> {
  readonly groups: readonly GroupCopy[];
  /** True to also ask every coordinator which other groups, besides `groups`, have offsets that this link has copied. */
  readonly listsOthers: boolean;
}

/** The combined answers of the group coordinators that were sent copied offsets. */
export interface SendOffsetsResult extends OffsetsWritten {
  /** The calls that failed, with their groups. A failure does not stop the other calls. */
  readonly failures: { readonly error: FlotillaError; readonly groupIds: readonly string[] }[];
}

type SendingRound = Pick<SyncRound, 'context' | 'purpose' | 'signal'>;

/** Sends each group's offsets to its coordinator, and creates __consumer_offsets if needed. @throws COORDINATOR_NOT_AVAILABLE, ABORTED. */
export async function sendOffsets(round: SendingRound, offsets: OffsetsToSend): Promise<SendOffsetsResult> {
  const { context, purpose, signal } = round;
  const needsTopic = offsets.groups.length > 0 && purpose !== 'check';
  const topic = needsTopic ? await context.offsetsTopic.ready() : imageOfTopic(context.broker.metadata.image, OFFSETS_TOPIC);
  const sent: SendOffsetsResult = { uncopied: [], others: [], failures: [] };
  if (topic === undefined) return sent;
  const byPartition = Map.groupBy(offsets.groups, ({ groupId }) => coordinatingPartition(groupId, topic.partitions.length));
  const needed = topic.partitions.filter(({ partition }) => offsets.listsOthers || byPartition.has(partition));
  const brokers = Array.from(
    Map.groupBy(needed, ({ leader }) => leader),
    async ([leader, led]) => {
      const parts = led.map(({ partition }) => ({ partition, groups: byPartition.get(partition) ?? [], listsOthers: offsets.listsOthers }));
      for (const call of splitIntoCalls(parts)) {
        try {
          const { uncopied, others } = await send(round, leader, offsets, call);
          for (const group of uncopied) sent.uncopied.push(group);
          for (const groupId of others) sent.others.push(groupId);
        } catch (error) {
          if (signal.aborted || !(error instanceof FlotillaError)) throw error;
          sent.failures.push({ error, groupIds: call.flatMap(({ groups }) => groups.map(({ groupId }) => groupId)) });
        }
      }
    },
  );
  await Promise.all(brokers);
  return sent;
}

function send(
  { context, purpose, signal }: SendingRound,
  leader: BrokerId | undefined,
  offsets: OffsetsToSend,
  coordinators: CoordinatorCopy[],
) {
  if (leader === undefined) throw new FlotillaError('COORDINATOR_NOT_AVAILABLE', `A partition of ${OFFSETS_TOPIC} has no leader.`);
  const { environment } = context.broker;
  const { readAtMs, topics } = offsets;
  const request = { readAtMs, topics, coordinators, validateOnly: purpose === 'check' };
  return withTimeout(environment, CALL_MS, signal, `sending offsets to broker ${leader}`, (limited) =>
    context.copyOffsets(leader, request, { signal: limited, timeoutMs: CALL_MS }),
  );
}

/**
 * Splits the offsets into calls of about {@link CALL_BYTES}. A group is never split, because offsets missing from its copy count as
 * deleted.
 */
function splitIntoCalls(parts: readonly CoordinatorCopy[]): CoordinatorCopy[][] {
  let call: CoordinatorCopy[] = [];
  let bytes = 0;
  const calls = [call];
  for (const { partition, groups, listsOthers } of parts) {
    let part: CoordinatorCopy = { partition, groups: [], listsOthers };
    call.push(part);
    for (const group of groups) {
      const size = bytesOf(group);
      if (bytes > 0 && bytes + size > CALL_BYTES) {
        part = { partition, groups: [], listsOthers: false };
        call = [part];
        bytes = 0;
        calls.push(call);
      }
      part.groups.push(group);
      bytes += size;
    }
  }
  return calls;
}

function bytesOf({ groupId, offsets }: GroupCopy): number {
  return offsets.reduce((sum, { metadata, acknowledged }) => sum + 20 + metadata.length + 16 * acknowledged.length, groupId.length);
}
