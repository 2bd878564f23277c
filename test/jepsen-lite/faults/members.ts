/** Operator actions on a running cluster: changes of leaders, replicas, topics and brokers. */
import { setTimeout } from 'node:timers/promises';
import { anyBroker, attempt, type Fault, seconds, shuffled, type World } from './fault.ts';
import { killed } from './processes.ts';

const CALL_MS = 5_000;
const TRANSFERRING_MS = 6_000;
/** How long a reassignment may take, even during another fault. */
const MOVED_WITHIN_MS = 30_000;
/** A partition that is left with two replicas would lose its majority with the next disk failure. */
const RESTORED_WITHIN_MS = 180_000;
const POLL_INTERVAL_MS = 200;
const REPLICAS = 3;
const REPLACE_AFTER_MS = 2_000;
/** Long enough for the controller to notice that a broker is offline, and for its replacement delay to pass. */
export const AWAY_MS = 3_000 + REPLACE_AFTER_MS + 2_000;
export const REPLACING = [`broker.replace.after.ms=${REPLACE_AFTER_MS}`];
const CHURNED = 'churned';

export const members = {
  /** Transfers partition leadership repeatedly. */
  transfer: fault(async (world) => {
    const { client, random, workload, say } = world;
    say(`leaderships are transferred for ${seconds(TRANSFERRING_MS)}`);
    for (const end = performance.now() + TRANSFERRING_MS; performance.now() < end; await setTimeout(random.between(50, 1_000))) {
      const topic = await attempt(client.admin.describeTopic(workload.topic, { timeoutMs: CALL_MS }));
      if (topic === undefined) continue;
      const { partition, replicas } = random.pick(topic.partitions);
      await attempt(client.admin.transferLeader(workload.topic, partition, random.pick(replicas), { timeoutMs: CALL_MS }));
    }
  }),
  /** Moves replicas or reduces their number for a while, then restores the original number on any brokers. */
  reassign: fault(async (world) => {
    const there = world.cluster.ids.length;
    await moved(world, () => shuffled(world).slice(0, there > REPLICAS ? REPLICAS : there - 1));
    await moved(world, () => shuffled(world).slice(0, REPLICAS), RESTORED_WITHIN_MS);
  }),
  /** Creates, fills and deletes a topic, and recreates it under the same name. */
  topics: fault(async ({ client, random, say }) => {
    const turns = random.between(2, 5);
    say(`${CHURNED} is created and deleted`);
    const producer = client.producer({ deliveryTimeoutMs: CALL_MS });
    for (let turn = 0; turn < turns; turn++) {
      await attempt(client.admin.createTopic({ name: CHURNED, partitions: 3, replicas: REPLICAS }, { timeoutMs: CALL_MS }));
      await Promise.all(Array.from({ length: 20 }, (_, at) => attempt(producer.send(CHURNED, { value: `${turn}.${at}` }))));
      await attempt(client.admin.deleteTopic(CHURNED, { timeoutMs: CALL_MS }));
    }
    await attempt(producer.close({ deadlineMs: CALL_MS }));
  }),
  /** A broker joins, gets replicas, and is decommissioned. */
  join: fault(async (world) => {
    const { cluster, say } = world;
    say(`${cluster.spare} joins`);
    await cluster.start(cluster.spare);
    await moved(world, () => [cluster.spare, ...shuffled(world)].slice(0, REPLICAS));
    await left(world);
  }),
  /** A broker is offline for longer than the replacement delay, and no other broker can take its replicas. */
  away: {
    ...fault((world) => killed(world, [anyBroker(world)], AWAY_MS)),
    set: REPLACING,
  },
  /** The same, with a spare broker that takes the replicas. */
  replace: {
    ...fault(async (world) => {
      const { cluster, say } = world;
      say(`${cluster.spare} joins`);
      await cluster.start(cluster.spare);
      await killed(world, [anyBroker(world)], AWAY_MS);
      await left(world);
    }),
    set: REPLACING,
  },
} satisfies Record<string, Fault>;

function fault(inflict: Fault['inflict']): Fault {
  return { of: 'brokers', inflict };
}

/** Reassigns each partition of the workload's topic to these brokers. */
async function moved({ client, workload, say }: World, brokers: () => readonly number[], withinMs = MOVED_WITHIN_MS): Promise<void> {
  const { topic } = workload;
  const deadline = performance.now() + withinMs;
  const options = { timeoutMs: CALL_MS };
  const eventually = async <T>(call: () => Promise<T | undefined>): Promise<T | undefined> => {
    for (;;) {
      const answer = await attempt(call());
      if (answer !== undefined || performance.now() >= deadline) return answer;
      await setTimeout(POLL_INTERVAL_MS);
    }
  };
  const partitions = (await eventually(() => client.admin.describeTopic(topic, options)))?.partitions ?? [];
  const wanted = partitions.map(({ partition }) => ({ topic, partition, brokers: brokers() }));
  say(`replicas go to ${wanted.map((to) => `${to.partition}: ${to.brokers.join(' ')}`).join(', ')}`);
  // This is rejected while other reassignments are in progress.
  await eventually(() => client.admin.reassignPartitions(wanted, options).then(() => true));
  await eventually(async () => (await client.admin.listReassignments([topic], options)).length === 0 || undefined);
}

/** Decommissions the spare broker and empties its disk. If that takes too long, the broker stays and the next fault reuses it. */
async function left(world: World): Promise<void> {
  await decommissioned(world, world.cluster.spare, MOVED_WITHIN_MS);
}

/** Decommissions a broker, and empties its disk once it has exited. Returns false if it is still running after `withinMs`. */
export async function decommissioned({ client, cluster, say }: World, id: number, withinMs: number): Promise<boolean> {
  say(`${id} leaves`);
  const deadline = performance.now() + withinMs;
  const hasLeft = () => cluster.broker(id).pid === undefined;
  const leave = () => client.admin.changeBrokerState(id, 'decommissioning', { timeoutMs: CALL_MS, force: true });
  while (performance.now() < deadline && !hasLeft()) {
    await attempt(leave());
    await setTimeout(POLL_INTERVAL_MS);
  }
  if (!hasLeft()) {
    say(`${id} has not left within ${seconds(withinMs)}`);
    return false;
  }
  await cluster.wipe(id);
  return true;
}
