/**
 * Copies the ranges that a group has acknowledged above its committed offset. Kafka's protocol lacks them, so a link between two Flotilla
 * clusters uses a call of its own.
 */

import type { Call } from '../../../broker/operations/call.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import type { GroupsImage } from '../../../coordinator/group/state/image.ts';
import { numberOf, topicOf } from '../../../coordinator/group/state/partition-key.ts';
import { callSource } from '../mirrors/source-call.ts';
import type { OffsetCopy } from './offset-writes.ts';
import type { SyncRound } from './sync.ts';

/** A group's committed offset in one partition of a link's source, with the ranges above that offset that it has already processed. */
export interface AcknowledgedRanges extends Pick<OffsetCopy, 'partition' | 'offset' | 'acknowledged'> {
  readonly groupId: string;
  /** The topic's id in the source cluster. */
  readonly topicId: string;
}

/**
 * At the source: lists the ranges of the groups that this broker coordinates, if the caller may fetch their offsets.
 * @throws COORDINATOR_LOAD_IN_PROGRESS.
 */
export async function listLocalRanges({ authorizer, coordinators }: BrokerContext, { caller }: Call): Promise<AcknowledgedRanges[]> {
  const ofImage = ({ groups }: GroupsImage) => {
    const found: AcknowledgedRanges[] = [];
    for (const { groupId, offsets } of groups.values()) {
      for (const [key, { offset, acknowledged: ranges }] of offsets) {
        if (ranges.length === 0 || !authorizer.allows(caller, 'fetch-offsets', groupId)) continue;
        const topicId = topicOf(key);
        if (!authorizer.allows(caller, 'see-topic-offsets', { topicId })) continue;
        const acknowledged = ranges.map(({ first, last }) => ({ first: BigInt(first), last: BigInt(last) }));
        found.push({ groupId, topicId, partition: numberOf(key), offset: BigInt(offset), acknowledged });
      }
    }
    return found;
  };
  const { answers } = await coordinators.readLed((coordinator) => coordinator.read(ofImage));
  return answers.flat();
}

/** At the link: fetches the ranges from one broker of the source. Apache Kafka has none. @throws The errors of LinkSource. */
export async function fetchSourceRanges({ source, metadata, signal }: SyncRound, broker: number): Promise<readonly AcknowledgedRanges[]> {
  return metadata.isFlotilla ? (await callSource(source, broker, { case: 'ranges', value: {} }, signal)).ranges : [];
}
