/** Faults that kill, stop or pause brokers. */
import { setTimeout } from 'node:timers/promises';
import { anyBroker, type Fault, seconds, type World } from './fault.ts';

/** The duration of a measured leader failure. It is longer than any client should have to wait for a new leader. */
export const MEASURED_MS = 6_000;
const CALL_MS = 5_000;
const POLL_INTERVAL_MS = 50;
/** The number of leaders that `kill-leaders` kills. */
const LEADERS = 5;
/** The group whose coordinator is killed if the workload has no group. */
const GROUP = 'nemesis';

export const processes = {
  /** kill -9. */
  kill: fault((world) => killed(world, [anyBroker(world)], world.random.between(200, 4_000))),
  'kill-leader': fault(async (world) => killed(world, [await world.workload.leader()], MEASURED_MS)),
  'kill-all': fault((world) => killed(world, world.cluster.ids, world.random.between(100, 1_000))),
  /** Kills the leader, then its successor, and so on. */
  'kill-leaders': fault(async (world) => {
    const back: Promise<void>[] = [];
    for (let turn = 0; turn < LEADERS; turn++) {
      back.push(killed(world, [await livingLeader(world)], world.random.between(500, 2_000)));
      await setTimeout(world.random.between(300, 2_500));
    }
    await Promise.all(back);
  }),
  'kill-controller': fault(async (world) => {
    const { controllerId } = await world.client.admin.metadata({ timeoutMs: CALL_MS });
    await killed(world, [controllerId ?? anyBroker(world)], world.random.between(200, 4_000));
  }),
  'kill-coordinator': fault(async (world) => killed(world, [await coordinator(world)], world.random.between(200, 4_000))),
  /** SIGTERM: leaderships are handed over. */
  stop: fault((world) => stopped(world, anyBroker(world), world.random.between(0, 2_000))),
  /** Restarts the brokers one by one, as in a rolling upgrade. */
  roll: fault(async (world) => {
    for (const id of world.cluster.ids) await stopped(world, id, 0);
  }),
  /** SIGSTOP, sometimes for longer than an election takes. */
  pause: fault((world) => paused(world, [anyBroker(world)], world.random.between(200, 6_000))),
  'pause-leader': fault(async (world) => paused(world, [await world.workload.leader()], MEASURED_MS)),
  'pause-all': fault((world) => paused(world, world.cluster.ids, world.random.between(200, 3_000))),
} satisfies Record<string, Fault>;

function fault(inflict: Fault['inflict']): Fault {
  return { of: 'brokers', inflict };
}

export async function killed({ cluster, random, say }: World, brokers: readonly number[], ms: number): Promise<void> {
  say(`kill -9 of ${brokers.join(', ')} for ${seconds(ms)}`);
  await Promise.all(brokers.map((id) => cluster.broker(id).kill()));
  await setTimeout(ms);
  // Stagger the restarts.
  await Promise.all(brokers.map((id) => setTimeout(random.between(0, (brokers.length - 1) * 500)).then(() => cluster.start(id))));
}

async function stopped({ cluster, say }: World, id: number, ms: number): Promise<void> {
  say(`SIGTERM to ${id}, away for ${seconds(ms)}`);
  await cluster.broker(id).stop(15_000);
  await setTimeout(ms);
  await cluster.start(id);
}

async function paused({ cluster, say }: World, brokers: readonly number[], ms: number): Promise<void> {
  say(`SIGSTOP to ${brokers.join(', ')} for ${seconds(ms)}`);
  for (const id of brokers) cluster.signal(id, 'SIGSTOP');
  await setTimeout(ms);
  for (const id of brokers) cluster.signal(id, 'SIGCONT');
}

/** Metadata still names a leader for a while after it has died. */
async function livingLeader({ cluster, workload }: World): Promise<number> {
  const deadline = performance.now() + CALL_MS;
  let leader = await workload.leader();
  while (cluster.broker(leader).pid === undefined && performance.now() < deadline) {
    await setTimeout(POLL_INTERVAL_MS);
    leader = await workload.leader();
  }
  return leader;
}

async function coordinator({ client, workload, random }: World): Promise<number> {
  if (workload.hasTransactions === true && (workload.group === undefined || random.chance(0.5))) {
    const open = await client.admin.listTransactions({ openOnly: true, timeoutMs: CALL_MS });
    if (open.length > 0) return random.pick(open).coordinator;
  }
  const { groups } = client.admin;
  if (workload.group === undefined) {
    await groups.resetOffsets(GROUP, [{ topic: workload.topic, partition: 0, offset: 0 }], { timeoutMs: CALL_MS });
  }
  return (await groups.describe(workload.group ?? GROUP, { timeoutMs: CALL_MS })).coordinator;
}
