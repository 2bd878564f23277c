/**
 * Runs on the source cluster, and answers a link's calls about queues. The link's user needs the rights to read a topic, to describe a
 * group, and to describe the group's settings. A sealed topic (one that is read-only after a reversal) is answered like any other.
 */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { crc32 } from '../../../../base/crc32.ts';
import type { Environment } from '../../../../base/environment.ts';
import { FlotillaError } from '../../../../base/errors.ts';
import type { TopicId } from '../../../../base/ids.ts';
import { withTimeout } from '../../../../base/timeout.ts';
import type { BrokerAuthorizer } from '../../../../broker/access/authorization/broker-authorizer.ts';
import type { Caller } from '../../../../broker/access/caller.ts';
import type { BrokerConfig } from '../../../../broker/config/config.ts';
import { type NameFilter, parseNameFilter } from '../../../../broker/config/name-filter.ts';
import { queueEntriesOf, queueSettings } from '../../../../broker/config/queue-settings.ts';
import type { Partition } from '../../../../broker/partition/partition.ts';
import type { Partitions } from '../../../../broker/partition/partitions.ts';
import type { SourceAnswerSchema, SourceCall } from '../../../../gen/flotilla/v1/link_pb.ts';
import {
  type QueueCopy,
  type QueueSettingsCall,
  type QueueSurveyCall,
  QueueUpdateKind,
  type QueueUpdateSchema,
  type QueueUpdatesCall,
} from '../../../../gen/flotilla/v1/link_queues_pb.ts';
import type { MetadataView } from '../../../../metadata/image.ts';
import { type Owner, portableOwner, readStamp, wasRemoved } from '../../../../security/owner.ts';
import type { QueueHost } from '../../../queues/host.ts';
import { MAX_ASKED } from './protocol.ts';
import { QueueStateTransfers } from './transfers.ts';
import { buildQueueUpdate } from './updates.ts';

/** An answer includes no further partition's update once it has this many bytes. */
const ANSWER_BYTES = 1 << 20;
const SETTINGS_PAGE = 1_000;
const CONFIRM_MS = 3_000;

/** The fields of the Protobuf message with which this cluster answers another cluster's link. */
type SourceAnswerInit = MessageInitShape<typeof SourceAnswerSchema>;
/** The fields of the Protobuf message that updates a mirror's copy of one partition's queues. */
type WireUpdate = MessageInitShape<typeof QueueUpdateSchema>;
/** A call from another cluster's link that is about queues. */
export type QueueCall = Extract<SourceCall['of'], { readonly case: `queue${string}` }>;

/** The broker's services that are needed to answer another cluster's link when it asks about this cluster's queues. */
export interface AnswerContext {
  readonly config: Pick<BrokerConfig, 'queues'>;
  readonly environment: Environment;
  readonly metadata: MetadataView;
  readonly partitions: Partitions;
  readonly authorizer: BrokerAuthorizer;
}

const encoder = new TextEncoder();

export function isQueueCall(of: SourceCall['of']): of is QueueCall {
  return of.case?.startsWith('queue') === true;
}

/**
 * Answers the calls of another cluster's link: which queues exist, their settings, and updates of their state. The only state that it keeps
 * is the transfers of large queue states in progress.
 */
export class QueueAnswers {
  readonly #broker: AnswerContext;
  readonly #host: Pick<QueueHost, 'workedMs'>;
  readonly #transfers: QueueStateTransfers;

  constructor(broker: AnswerContext, host: Pick<QueueHost, 'workedMs'>) {
    this.#broker = broker;
    this.#host = host;
    this.#transfers = new QueueStateTransfers(broker.environment);
  }

  stop(): void {
    this.#transfers.close();
  }

  /** @throws INVALID_CONFIG (the filter), INVALID_REQUEST, RESOURCE_NOT_FOUND. */
  async answer(of: QueueCall, caller: Caller, signal: AbortSignal | undefined): Promise<SourceAnswerInit> {
    if (of.case === 'queuePart') return { queueUpdates: [this.#transfers.partOf(of.value.transfer, of.value.at, caller.principal)] };
    const filter = parseNameFilter('consumer.offset.group.filters', of.value.groupFilter);
    if (of.case === 'queueSurvey') return this.#survey(of.value, filter, caller);
    if (of.case === 'queueSettings') return this.#settings(of.value, filter, caller);
    return { queueUpdates: await this.#updates(of.value, filter, caller, signal) };
  }

  #survey({ topicIds }: QueueSurveyCall, filter: NameFilter, caller: Caller): SourceAnswerInit {
    const { partitions, authorizer, environment } = this.#broker;
    const surveyedTopics = [...new Set(topicIds as TopicId[])].flatMap((topicId) => {
      const led = [...partitions.ofTopic(topicId)].filter(({ state }) => state.isCurrent);
      if (led[0] === undefined || !authorizer.allows(caller, 'fetch', led[0].topic)) return [];
      const all = led.flatMap((partition) =>
        Array.from(partition.state.queues?.groups ?? [], ([groupId, { locks }]) => ({ partition, groupId, locks })),
      );
      const taken = all.filter(({ groupId }) => filter(groupId));
      const shown = taken.filter(({ groupId }) => authorizer.allows(caller, 'fetch-offsets', groupId));
      const idleMs = shown.reduce(
        (least, { partition, groupId }) => Math.min(least, environment.monotonicMs() - this.#host.workedMs(partition, groupId)),
        Number.POSITIVE_INFINITY,
      );
      const schedules = led.flatMap(({ state }) => [...(state.queues?.schedules?.byName.values() ?? [])]);
      return {
        topicId,
        partitions: led.map(({ partition }) => partition),
        groupIds: [...new Set(shown.map(({ groupId }) => groupId))],
        hasHiddenGroups: shown.length < taken.length,
        locks: shown.reduce((sum, { locks }) => sum + locks.size, 0),
        idleMs: Number.isFinite(idleMs) ? idleMs : undefined,
        schedules: schedules.filter(({ settings }) => !settings.isPaused).length,
      };
    });
    return { surveyedTopics };
  }

  #settings({ after }: QueueSettingsCall, filter: NameFilter, caller: Caller): SourceAnswerInit {
    const { metadata, authorizer, config } = this.#broker;
    const { groupConfigs, security } = metadata.image;
    const all = [...groupConfigs].filter(
      ([groupId, configs]) =>
        groupId > after && filter(groupId) && queueEntriesOf(configs).length > 0 && authorizer.allows(caller, 'fetch-offsets', groupId),
    );
    const page = all.sort(([a], [b]) => (a < b ? -1 : 1)).slice(0, SETTINGS_PAGE);
    const { shown = [], hidden = [] } = Object.groupBy(page, ([groupId]) =>
      authorizer.allows(caller, 'describe-group-configs', groupId) ? 'shown' : 'hidden',
    );
    const boundsOf = (configs?: ReadonlyMap<string, string>) => {
      const { lockMs, deliveryLimit, maxLocks, maxWaiting } = queueSettings(config.queues, configs);
      return { lockMs, deliveryLimit, maxLocks, maxWaiting };
    };
    const groups = shown.map(([groupId, configs]) => ({
      groupId,
      configs: Object.fromEntries(queueEntriesOf(configs)),
      owners: Object.fromEntries(Array.from(security.settingOwners.get(groupId) ?? [], ([key, owner]) => [key, this.#portable(owner)])),
      bounds: boundsOf(configs),
    }));
    return { queueSettings: { groups, hidden: hidden.map(([id]) => id), hasMore: all.length > page.length, defaults: boundsOf() } };
  }

  async #updates(call: QueueUpdatesCall, filter: NameFilter, caller: Caller, signal: AbortSignal | undefined): Promise<WireUpdate[]> {
    if (call.copies.length > MAX_ASKED) throw new FlotillaError('INVALID_REQUEST', `A call can ask for ${MAX_ASKED} partitions.`);
    const found = await Promise.all(call.copies.map((copy) => this.#find(copy, call.isFinal, caller, signal).catch(asProblem)));
    const showsGroup = (groupId: string) => filter(groupId) && this.#broker.authorizer.allows(caller, 'fetch-offsets', groupId);
    const updates: WireUpdate[] = [];
    let room = ANSWER_BYTES;
    for (const [at, partition] of found.entries()) {
      if ('problem' in partition || room <= 0) {
        updates.push('problem' in partition ? partition : {});
        continue;
      }
      const update: WireUpdate = await this.#update(partition, call, at, showsGroup, caller).catch(asProblem);
      updates.push(update);
      // End the answer once it starts a multi-part transfer of a large queue state. Each caller then holds only one such state at a time in
      // this broker's memory.
      room = update.transfer ? 0 : room - (update.data?.length ?? 0);
    }
    return updates;
  }

  async #find({ topicId, partition: number, leaderEpoch }: QueueCopy, isFinal: boolean, caller: Caller, signal: AbortSignal | undefined) {
    const { partitions, authorizer, environment } = this.#broker;
    authorizer.require(caller, 'fetch', { topicId: topicId as TopicId });
    const partition = partitions.find(topicId as TopicId, number);
    partition.checkReader(leaderEpoch, true);
    if (isFinal) {
      await withTimeout(environment, CONFIRM_MS, signal, 'confirming the leader', async (own) => {
        await partition.replica.readIndex(own);
        await partition.state.untilApplied(partition.replica.lastIndex, environment.monotonicMs() + CONFIRM_MS);
      });
    }
    return partition;
  }

  async #update(
    partition: Partition,
    call: QueueUpdatesCall,
    at: number,
    showsGroup: (groupId: string) => boolean,
    caller: Caller,
  ): Promise<WireUpdate> {
    const { position: from, leaderEpoch } = call.copies[at] as QueueCopy;
    partition.checkReader(leaderEpoch, true);
    const { groups, expired, schedules } = partition.state.queues ?? {};
    const hidden = [...(groups?.keys() ?? []), ...(expired?.keys() ?? [])].filter((groupId) => !showsGroup(groupId)).sort();
    const revocation = schedules === undefined ? 0 : this.#broker.metadata.image.security.lastRevocation;
    // Compute a checksum of the filters that decide which queue state the mirror may see. When it changes, the mirror is sent the whole
    // state again.
    const viewed = [call.groupFilter, hidden, revocation];
    const checksum = crc32(encoder.encode(JSON.stringify(viewed))) >>> 0;
    // Schedules whose owner was removed from this cluster are sent with that fact. But if this partition is itself a mirror, the owners are
    // users of its own source, so removals of local users do not apply.
    const ownerOf = (owner: Owner) => (partition.isMirror && !partition.mirror?.isReversed ? portableOwner(owner) : this.#portable(owner));
    const update = await buildQueueUpdate(partition, from, { showsGroup, ownerOf }, checksum);
    if (update.kind === 'none') return { ...update, kind: QueueUpdateKind.NONE };
    if (update.kind === 'changes') return { ...update, kind: QueueUpdateKind.CHANGES };
    return { ...update, kind: QueueUpdateKind.STATE, ...this.#transfers.begin(update.data, caller.principal) };
  }

  #portable(owner: Owner): Owner {
    return portableOwner(owner, wasRemoved(this.#broker.metadata.image.security, owner.principal, readStamp(owner.stamp)));
  }
}

function asProblem(error: unknown): { readonly problem: string } {
  if (error instanceof FlotillaError) return { problem: error.message };
  throw error;
}
