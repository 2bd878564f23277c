/** A broker that freezes twice in a row. Clients hear just enough from it in between to act on, and then nothing more. */
import { create, isMessage } from '@bufbuild/protobuf';
import { Admin, MetadataRequestSchema, TransferLeaderRequestSchema } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { ProduceResponseSchema } from '../../../src/gen/flotilla/v1/data_pb.ts';
import type { SimCluster } from '../../../src/testing/world/cluster.ts';
import type { SimMachine } from '../../../src/testing/world/machine.ts';
import { type Fault, type Occurrence, victimOf } from './fault.ts';
import { asOperator } from './membership.ts';
import { pause } from './process.ts';

const CALL_MS = 5_000;
/** The fault strikes anyway if the broker has redirected no producer within this time. */
const WAIT_MS = 3_000;

export const pauseTwice: Fault = {
  name: 'pauseTwice',
  about: 'a broker pauses, runs for a moment and pauses again, often right after leaderships have moved away from it',
  inflict: (occurrence) => {
    const victim = victimOf(occurrence);
    if (occurrence.random.chance(0.3)) return freeze(occurrence, victim);
    // This may fail, because the contacted broker or the targets may be down.
    moveLeaders(occurrence, victim).catch(() => {});
    const listeners = listenersOf(occurrence.cluster);
    const strike = () => {
      if (listeners.delete(listener)) freeze(occurrence, victim);
    };
    const listener = (host: string) => {
      if (host === victim.host) strike();
    };
    listeners.add(listener);
    after(occurrence, WAIT_MS, strike);
    occurrence.until(() => listeners.delete(listener), WAIT_MS + 1);
  },
};

function freeze(occurrence: Occurrence, { id }: SimMachine): void {
  const { cluster, random, ms } = occurrence;
  const tripMs = 2 * cluster.network.shape.maxDelayMs;
  pause(occurrence, [id]);
  after(occurrence, ms + random.between(0, random.pick([tripMs, 500])), () => pause(occurrence, [id]));
}

const redirects = new WeakMap<SimCluster, Set<(host: string) => void>>();

/** The listeners get the host of each broker whose response names another leader to a producer, as that response arrives. */
function listenersOf(cluster: SimCluster): Set<(host: string) => void> {
  const known = redirects.get(cluster);
  if (known !== undefined) return known;
  const listeners = new Set<(host: string) => void>();
  redirects.set(cluster, listeners);
  const { onMessage } = cluster.network;
  cluster.network.onMessage = (from, to, method, message) => {
    onMessage?.(from, to, method, message);
    if (listeners.size === 0 || !isMessage(message, ProduceResponseSchema)) return;
    if (message.results.some(({ error }) => error?.leader !== undefined)) for (const listener of [...listeners]) listener(from);
  };
  return listeners;
}

/** Does nothing if all faults are healed before the time has passed. */
function after({ cluster, until }: Occurrence, ms: number, act: () => void): void {
  const dueMs = cluster.time.nowMs + ms;
  until(() => {
    if (cluster.time.nowMs >= dueMs) act();
  }, ms);
}

/** Moves about half of the broker's leaderships, so that clients go on using it. */
async function moveLeaders({ cluster, random }: Occurrence, victim: SimMachine): Promise<void> {
  await asOperator(cluster, random, async (channel) => {
    const { topics } = await channel.unary(Admin.method.metadata, create(MetadataRequestSchema), { timeoutMs: CALL_MS });
    const moves = topics.flatMap(({ name: topic, partitions }) =>
      partitions.flatMap(({ partition, leader, replicas }) => {
        const others = replicas.filter((id) => id !== victim.id);
        if (leader !== victim.id || others.length === 0 || random.chance(0.5)) return [];
        const request = create(TransferLeaderRequestSchema, { topic, partition, toBroker: random.pick(others), timeoutMs: CALL_MS });
        return [channel.unary(Admin.method.transferLeader, request, { timeoutMs: CALL_MS })];
      }),
    );
    await Promise.allSettled(moves);
  });
}
