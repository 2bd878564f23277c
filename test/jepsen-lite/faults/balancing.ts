/** Faults that make the balancer move replicas. They need the racks and the small disks of `--racks`. */
import { setTimeout } from 'node:timers/promises';
import { CLIENTS } from '../proxy.ts';
import { RACKS, rackOf, WATERMARK_BYTES } from '../racks.ts';
import { attempt, type Fault, seconds, shuffled, type World } from './fault.ts';
import { AWAY_MS, decommissioned, REPLACING } from './members.ts';
import { anyMode, between, everyone } from './network.ts';

const CALL_MS = 5_000;
const POLL_INTERVAL_MS = 250;
/** How long a fault waits for the balancer to react. Another fault may prevent that, so only the final check insists on it. */
const REACTS_WITHIN_MS = 10_000;
/** A decommission may have to wait for a rack to return, several times. */
const LEAVES_WITHIN_MS = 180_000;
const FILLER = 'filler';
const OF_FULL_DISK = /\bENOSPC\b|is full/;

export const balancing = {
  /** The spare broker joins and stays. If it is already a member, it leaves first. */
  grow: fault('brokers', async (world) => {
    const { spare } = world.cluster;
    if (world.cluster.broker(spare).pid !== undefined) await leave(world, spare);
    await join(world, spare);
  }),
  /** One of the first brokers is decommissioned. An empty broker then joins with its id, so that other faults find all their targets. */
  decommission: fault('brokers', async (world) => {
    const { cluster, random } = world;
    const id = random.pick(cluster.ids.filter((each) => !cluster.controllers.includes(each)));
    await leave(world, id);
    await join(world, id);
  }),
  /** A whole rack loses its links to the other racks and to the clients, for longer than the replacement delay. */
  'cut-rack': { ...fault('network', cutRack), set: REPLACING },
  /** Another user of one or two disks takes most of their space, or all of it. */
  'fill-disks': fault('brokers', fillDisks),
} satisfies Record<string, Fault>;

function fault(of: Fault['of'], inflict: Fault['inflict']): Fault {
  return { of, needs: 'racks', inflict };
}

async function leave(world: World, id: number): Promise<void> {
  const { cluster } = world;
  const endExcuse = cluster.excuse(id, /was removed from the cluster/);
  if (!(await decommissioned(world, id, LEAVES_WITHIN_MS))) cluster.crashes.push(`broker ${id} has not finished its decommission`);
  endExcuse();
}

async function join(world: World, id: number): Promise<void> {
  world.say(`${id} joins in rack ${rackOf(id)}`);
  await world.cluster.start(id);
  const deadline = performance.now() + REACTS_WITHIN_MS;
  while (performance.now() < deadline && !(await replicasOn(world, [id]))) await setTimeout(POLL_INTERVAL_MS);
}

async function cutRack(world: World): Promise<void> {
  const { cluster, random, say } = world;
  const rack = random.pick(RACKS);
  const inside = everyone(world).filter((id) => rackOf(id) === rack);
  const outside = everyone(world).filter((id) => rackOf(id) !== rack);
  const mode = anyMode(world);
  const ms = AWAY_MS + random.between(3_000, 6_000);
  const before = await replicasOn(world, inside);
  say(`${mode} rack ${rack} (${inside.join(', ')}) with ${before ?? 'some'} replicas for ${seconds(ms)}`);
  const heal = cluster.network.break(between(inside, [...outside, CLIENTS]), { mode });
  await setTimeout(ms);
  const after = await replicasOn(world, inside);
  heal();
  say(`rack ${rack} returns with ${after ?? 'some'} replicas`);
  // This may be the only fault of the network. Without a rest, one rack or another would nearly always be cut off.
  await setTimeout(random.between(0, REACTS_WITHIN_MS));
}

async function fillDisks(world: World): Promise<void> {
  const { cluster, random, say } = world;
  const brokers = shuffled(world).slice(0, random.chance(0.5) ? 1 : 2);
  const ms = random.between(6_000, 12_000);
  const endExcuses = brokers.map((id) => cluster.excuse(id, OF_FULL_DISK));
  for (const id of brokers) {
    // The broker still accepts records, or it rejects them, or its writes fail.
    const freeBytes = random.pick([1.5 * WATERMARK_BYTES, WATERMARK_BYTES / 2, 0]);
    say(`the disk of ${id} has ${freeBytes / 2 ** 20} MiB free for ${seconds(ms)}`);
    await cluster.disk(id).fillUntil(FILLER, freeBytes);
  }
  await setTimeout(ms);
  for (const id of brokers) cluster.disk(id).remove(FILLER);
  await Promise.all(brokers.map((id) => cluster.start(id)));
  for (const endExcuse of endExcuses) endExcuse();
}

/** Counts the replicas on these brokers. Returns undefined if the cluster does not answer. */
async function replicasOn({ client }: World, brokers: readonly number[]): Promise<number | undefined> {
  const description = await attempt(client.admin.describeCluster({ timeoutMs: CALL_MS }));
  const replicas = description?.topics.flatMap(({ partitions }) => partitions.flatMap((partition) => partition.replicas));
  return replicas?.filter((id) => brokers.includes(id)).length;
}
