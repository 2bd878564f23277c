import { beforeEach, describe, expect, it } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { TopicId } from '../../../src/base/ids.ts';
import { TRANSACTIONS_TOPIC } from '../../../src/base/internal-topics.ts';
import { SEARCH_AFTER_MS } from '../../../src/broker/coordinators/transactions/leader-search.ts';
import type { TransactionPeer } from '../../../src/broker/coordinators/transactions/peer.ts';
import { TransactionRouter } from '../../../src/broker/coordinators/transactions/router.ts';
import type { Partitions } from '../../../src/broker/partition/partitions.ts';
import { partitionKey } from '../../../src/coordinator/group/state/partition-key.ts';
import type { MetadataView } from '../../../src/metadata/image.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

const [orders, states] = ['a', 'b'].map((digit) => digit.repeat(32) as TopicId) as [TopicId, TopicId];
const partition = partitionKey(orders, 0);
const marker = { producerId: 1, epoch: 1, serial: 1, outcome: 'commit' } as const;
const enlistment = { transactionalId: 'pay', producerId: 1, epoch: 0, partition, adds: true };
const ledBy = (topicId: TopicId, ...leaders: number[]) => ({
  topicId,
  partitions: leaders.map((leader, partition) => ({
    partition,
    leader,
    replicas: (topicId === orders ? [1, 2, 3] : [leader]).map((brokerId) => ({ brokerId })),
  })),
});

let environment: ManualEnvironment;
let image: { index: number; topics: Map<TopicId, object>; topicIds: Map<string, TopicId> };
let peers: Record<number, Partial<TransactionPeer>>;
let router: TransactionRouter;

beforeEach(() => {
  environment = new ManualEnvironment();
  const topics = new Map([[states, ledBy(states, 1, 2)]]);
  image = { index: 10, topics, topicIds: new Map([[TRANSACTIONS_TOPIC, states]]) };
  peers = {};
  router = new TransactionRouter({
    environment,
    log: silentLogger,
    metadata: { image } as unknown as MetadataView,
    partitions: { newerLeader: () => undefined } as unknown as Partitions,
    routes: { call: (broker, ask) => ask(peers[broker] as TransactionPeer) },
  });
});

const failing = (code: FlotillaError['code']) => () => Promise.reject(new FlotillaError(code, code));

/** Returns the promise's value or error code after `ms`, or `waits` if it is still pending. */
async function outcomeAfter(ms: number, promise: Promise<unknown>): Promise<unknown> {
  let outcome: unknown = 'waits';
  promise.catch((error: FlotillaError) => error.code).then((value) => (outcome = value));
  for (let passed = 0; passed <= ms; passed += 200) {
    await settled();
    environment.advance(200);
  }
  return outcome;
}

describe('a marker', () => {
  const write = (metadataIndex: number) => router.writeMarker(partition, marker, metadataIndex, new AbortController().signal);

  it('is not needed for a deleted topic', async () => {
    expect(await outcomeAfter(0, write(10))).toBeUndefined();
  });

  it('finds a leader that the metadata does not name, and goes there at once the next time', async () => {
    image.topics.set(orders, ledBy(orders, 1));
    const refusing = { writeMarker: failing('NOT_LEADER_OR_FOLLOWER') };
    peers = { 1: refusing, 2: refusing, 3: { writeMarker: async () => {} } };
    const first = write(10);
    expect([await outcomeAfter(SEARCH_AFTER_MS - 400, first), await outcomeAfter(3_000, first)]).toEqual(['waits', undefined]);
    expect(await outcomeAfter(0, write(10))).toBeUndefined();
    peers = { 1: refusing, 2: { writeMarker: async () => {} }, 3: refusing };
    expect(await outcomeAfter(3_000, write(10))).toBeUndefined();
  });

  it('waits for a topic that this broker does not know yet, and is retried after any refusal', async () => {
    const written: unknown[] = [];
    peers = { 1: { writeMarker: failing('INVALID_REQUEST') }, 2: { writeMarker: async (...call) => void written.push(call) } };
    const writing = write(11);
    expect(await outcomeAfter(1_000, writing)).toBe('waits');
    image.index = 11;
    image.topics.set(orders, ledBy(orders, 1));
    expect(await outcomeAfter(20_000, writing)).toBe('waits');
    image.topics.set(orders, ledBy(orders, 2));
    expect([await outcomeAfter(400, writing), written]).toEqual([undefined, [[partition, marker]]]);
  });
});

describe('a request to the coordinator', () => {
  it('carries the metadata index of the calling broker', async () => {
    peers[1] = peers[2] = { enlist: async (_, metadataIndex) => metadataIndex };
    expect(await outcomeAfter(0, router.enlist(enlistment))).toBe(10);
  });

  it('fails at once on a final refusal, and times out if there is no coordinator', async () => {
    peers[1] = peers[2] = { enlist: failing('PRODUCER_FENCED') };
    expect(await outcomeAfter(0, router.enlist(enlistment))).toBe('PRODUCER_FENCED');
    peers[1] = peers[2] = { enlist: failing('NOT_COORDINATOR') };
    const asking = router.enlist(enlistment);
    expect([await outcomeAfter(3_000, asking), await outcomeAfter(4_000, asking)]).toEqual(['waits', 'COORDINATOR_NOT_AVAILABLE']);
  });

  it('finds an orphan only when every coordinator has answered', async () => {
    const writers = [1, 2].map((producerId) => ({ producerId, partition }));
    peers = { 1: { findHolders: async () => ['', ''] }, 2: { findHolders: async () => ['', 'pay'] } };
    expect(await outcomeAfter(0, router.findHolders(writers))).toEqual([undefined, 'pay']);
    peers[2] = { findHolders: failing('NOT_COORDINATOR') };
    expect(await outcomeAfter(7_000, router.findHolders(writers))).toBe('COORDINATOR_NOT_AVAILABLE');
  });
});
