/** One member of a group, with scripted brokers as its coordinator and as the leader of three partitions. */
import { type ErrorCode, ErrorCodes } from '../../../src/base/errors.ts';
import type { Client } from '../../../src/client/client.ts';
import type { SubscribeOptions } from '../../../src/client/group/subscribe-options.ts';
import type { Subscription } from '../../../src/client/group/subscription.ts';
import { Data } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { type CommittedOffset, Groups } from '../../../src/gen/flotilla/v1/group_pb.ts';
import { crc32c } from '../../../src/platform/crc32c.ts';
import { stampBatch } from '../../../src/record/batch.ts';
import { BatchBuilder } from '../../../src/record/builder.ts';
import { ScriptedBrokers, type ScriptedMessage } from '../scripted-brokers.ts';

export const { method } = Groups;
export const topicId = new Uint8Array(16).fill(0xa1);

export let brokers: ScriptedBrokers;
export let client: Client;
/** The group's committed offsets, by partition. */
let group: Record<number, ScriptedMessage<CommittedOffset>>;
export let events: string[];

/** Starts new brokers and a new client. Call it before each test. */
export async function startBrokers(): Promise<void> {
  const partitions = [0, 1, 2].map((partition) => ({ partition, leader: 1, leaderEpoch: 1, replicas: [1] }));
  brokers = new ScriptedBrokers(1, { topics: [{ name: 't', topicId, partitions }] });
  group = { 0: { offset: 0n }, 1: { offset: 0n }, 2: { offset: 0n } };
  events = [];
  brokers.answer(method.findCoordinator, { coordinator: { brokerId: 1, address: 'b1:9400' } });
  brokers.answer(method.fetchOffsets, ({ partitions: asked }) => ({
    offsets: asked.flatMap(({ partitions: [partition = 0] }) => (group[partition] ? [{ topicId, partition, ...group[partition] }] : [])),
  }));
  brokers.answer(method.commitOffsets, ({ offsets }) => ({ results: offsets.map(({ offset }) => ({ offset })) }));
  brokers.answer(Data.method.listOffsets, ({ partitions: asked }) => ({
    results: asked.map((each) => ({ ...each, offset: each.timestamp === -2n ? 0n : 50n })),
  }));
  client = await brokers.client();
  await brokers.settle(client.admin.listOffsets([{ topic: 't', partition: 0, at: 'end' }]));
}

/** Sets the offsets that the coordinator gives for the group, by partition. */
export function setCommitted(offsets: typeof group): void {
  group = offsets;
}

/** Returns a member that has had a response from its coordinator. */
export async function joined(options: Partial<SubscribeOptions> = {}) {
  const onRebalance: SubscribeOptions['onRebalance'] = ({ kind, partitions }) =>
    void events.push(`${kind} ${partitions.map(({ partition }) => partition).join(' ')}`);
  const subscription = client.subscribe('t', { group: 'g', onRebalance, ...options });
  await brokers.time.run(1);
  return subscription;
}
let revision = 0;
export async function assign(...partitions: number[]): Promise<void> {
  const assignment = { revision: ++revision, partitions: [{ topic: 't', topicId, partitions }] };
  const { sent } = brokers.stream(method.member);
  brokers
    .stream(method.member)
    .say({ sequence: sent.at(-1)?.sequence, memberEpoch: 4, heartbeatIntervalMs: 1e6, sessionTimeoutMs: 1e9, assignment });
  await brokers.time.run(1);
}
export const released = () =>
  brokers
    .stream(method.member)
    .sent.flatMap(({ held }) => held ?? [])
    .at(-1)
    ?.partitions.flatMap(({ partitions }) => partitions);

/** Sends a partition's records with these offsets. */
export function give(partition: number, from: number, to: number): void {
  const builder = new BatchBuilder({ crc32c });
  for (let offset = from; offset < to; offset++) builder.append(null, new Uint8Array(1), [], 0);
  const recordBatches = builder.build();
  stampBatch(recordBatches, from, 1);
  const stream = brokers.stream(Data.method.fetch);
  const { partitionHandle, generation } = stream.sent.flatMap(({ set }) => set).findLast((each) => each.partition === partition)!;
  stream.say({ results: [{ partitionHandle, generation, recordBatches, nextOffset: BigInt(to), highWatermark: 100n, leaderEpoch: 1 }] });
}
export type Received = { offset: number; partition: number; ack(): void };
export const reader = (subscription: Subscription<never>) => {
  const iterator = subscription[Symbol.asyncIterator]() as unknown as AsyncIterator<Received>;
  return async (count: number) => {
    const records: Received[] = [];
    while (records.length < count) records.push((await brokers.settle(iterator.next())).value);
    return records;
  };
};
export const commits = () =>
  brokers.calls('CommitOffsets').map(({ request }) => {
    const { offsets } = request as {
      offsets: { partition?: number; offset?: string; rewind?: boolean; acknowledged?: { first?: string; last: string }[] }[];
    };
    return offsets.map(({ partition = 0, offset = '0', rewind = false, acknowledged = [] }) =>
      [`${partition}@${offset}`, ...acknowledged.map(({ first = '0', last }) => `${first}-${last}`), ...(rewind ? ['rewind'] : [])].join(
        ' ',
      ),
    );
  });
export const refused = (code: ErrorCode) => ({ code: ErrorCodes[code].code, message: `${code}!`, retriable: ErrorCodes[code].retriable });
