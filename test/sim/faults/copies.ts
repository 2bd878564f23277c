import { isInternal } from '../../../src/base/internal-topics.ts';
import { Client } from '../../../src/client/client.ts';
import { sleep } from '../../../src/client/wait.ts';
import type { SimCluster } from '../../../src/testing/world/cluster.ts';
import type { SimMachine } from '../../../src/testing/world/machine.ts';
import { allWhole } from '../convergence.ts';
import { saslOf } from '../security.ts';
import { type Fault, type Occurrence, victimOf } from './fault.ts';

/** Disks are copied, and brokers return with copies. */
export const copyFaults: readonly Fault[] = [
  {
    name: 'clone',
    about: 'a second process starts on a copy of a broker’s disk, on another machine, perhaps as if it were at the original’s address',
    inflict: clone,
  },
  {
    name: 'older-disk',
    about: 'a broker returns with an earlier copy of its own disk, as soon as all replicas are whole',
    inflict: returnOlder,
  },
  {
    name: 'second-cluster',
    about: 'copies of all disks run as a cluster at addresses of its own, and take records: the original notices nothing',
    inflict: runBeside,
  },
];

/** A copy stays so much longer than other faults last: it asks around first, and is started again when it is refused. */
const CLONE_MS = 3_000;
/** For a broker to start, and to register. */
const REGISTERED_MS = 2_000;

function clone(occurrence: Occurrence): void {
  const copied = occurrence.random.pick([copyRunning, copyRunning, copyStopped, replaceUnreachable]);
  copied(occurrence, victimOf(occurrence));
}

function copyRunning(occurrence: Occurrence, original: SimMachine): void {
  const { random, ms } = occurrence;
  run(occurrence, copyOf(occurrence, original), random.pick([0, random.between(0, ms)]));
}

/** A broker is brought to another machine so, and then somebody starts the former one as well. */
function copyStopped(occurrence: Occurrence, original: SimMachine): void {
  const { cluster, random, ms, until, up } = occurrence;
  cluster.kill(original.id);
  run(occurrence, copyOf(occurrence, original), 0);
  until(() => up(original.id), random.between(0, ms + CLONE_MS));
}

/** An older snapshot is to take the place of a broker that nobody reaches. The cluster knows that it is older by the process that has registered since. */
function replaceUnreachable(occurrence: Occurrence, original: SimMachine): void {
  const { cluster, until, up } = occurrence;
  const copy = copyOf(occurrence, original);
  cluster.kill(original.id);
  up(original.id);
  later(occurrence, REGISTERED_MS, () => until(cluster.network.isolate(original.host)));
  run(occurrence, copy, REGISTERED_MS);
}

function copyOf({ cluster, random, lineages }: Occurrence, original: SimMachine): SimMachine {
  const asOriginal = random.chance(0.25);
  const copy = cluster.copy(original.id, {
    unsynced: random.chance(0.5),
    differs: () => (asOriginal ? { 'advertised.listeners': cluster.listenersAt(original.address) } : {}),
  });
  lineages.copied(original, copy.disk);
  return copy;
}

function run(occurrence: Occurrence, copy: SimMachine, startMs: number): void {
  const { ms, until, startCopy } = occurrence;
  later(occurrence, startMs, () => startCopy(copy));
  until(() => takeAway(occurrence, copy), startMs + ms + CLONE_MS);
}

/** Does it after so many milliseconds, unless all is healed before. */
function later({ cluster, until }: Occurrence, ms: number, task: () => void): void {
  const dueMs = cluster.time.nowMs + ms;
  until(() => {
    if (cluster.time.nowMs >= dueMs) task();
  }, ms);
}

/** If the copy has taken the broker's place, its disk is the newest: it goes to the broker's machine, or that one's older disk returns. */
function takeAway({ cluster, random, bite, up, lineages, lose }: Occurrence, copy: SimMachine): void {
  if (copy.environment !== undefined) bite();
  cluster.discard(copy);
  const original = cluster.machine(copy.id);
  if (copy.incarnation === 0 || !lineages.isBehind(original.disk)) return;
  cluster.kill(original.id);
  const newest = cluster.copyDisk(original, copy, true);
  lineages.copied(copy, newest.disk);
  if (random.chance(0.5) && lineages.isKnownToBeBehind(original.disk, original.id) && canLose(cluster, original)) lose(original, newest);
  else original.replaceDisk(newest);
  up(original.id);
}

/** How often it is looked whether all is whole, in milliseconds, and how many times: then nothing comes of it. */
const LOOK_MS = 200;
const LOOKS = 100;

function returnOlder(occurrence: Occurrence): void {
  const { cluster, random, ms, bite, until, up, lineages, lose } = occurrence;
  const machine = victimOf(occurrence);
  const { id, environment } = machine;
  const older = cluster.copyDisk(machine, machine, random.chance(0.5));
  lineages.copied(machine, older.disk);
  const look = (looks: number): void => {
    if (looks === 0) return;
    if (!machine.isUp || !canLose(cluster, machine) || !lineages.isKnownToBeBehind(older.disk, id)) {
      later(occurrence, LOOK_MS, () => look(looks - 1));
      return;
    }
    cluster.kill(id);
    const newest = cluster.copyDisk(machine, machine, true);
    lineages.copied(machine, newest.disk);
    machine.replaceDisk(older);
    lose(machine, newest);
    bite();
    until(() => up(id), ms);
  };
  later(occurrence, ms, () => {
    // Only by another process that has registered since, the cluster can tell that the copy is older.
    if (machine.environment === environment) cluster.kill(id);
    up(id);
    look(LOOKS);
  });
}

/** All that the machine holds is whole on others. What rots on one disk and was lost with another would be two of three. */
export function canLose(cluster: SimCluster, machine: SimMachine): boolean {
  const isWhole = allWhole(cluster, { without: machine.id, leastVoters: 3 });
  return isWhole && cluster.machines.every((other) => other === machine || !(other.rots || other.wiped));
}

/** Of the client of another cluster: it ends with that. */
const FOR_EVER_MS = 1e9;
/** A cluster needs that long to come up and take records. */
const SECOND_CLUSTER_MS = 4_000;

function runBeside(occurrence: Occurrence): void {
  const { cluster, random, ms, until, startCopy, lineages } = occurrence;
  // One at a time, and of one age: an older disk among them would be a lost one that nobody knows of.
  if ([...cluster.copies].some(({ apart }) => apart) || cluster.machines.some(({ disk }) => lineages.isBehind(disk))) return;
  const unsynced = random.chance(0.5);
  const copies: SimMachine[] = [];
  const voters = () => copies.filter(({ id }) => cluster.isController(id)).map(({ id, address }) => `${id}@${address}`);
  const differs = () => ({ 'controller.quorum.voters': voters().join(',') });
  for (const { id } of cluster.machines) copies.push(cluster.copy(id, { unsynced, apart: true, differs }));
  for (const copy of copies) startCopy(copy);
  const client = cluster.client(`client-of-${copies[0]?.host}`);
  client.environment.machine = copies[0];
  sendBeside(occurrence, client, copies).catch((error: Error) => cluster.failures.push(error));
  until(() => {
    client.environment.kill();
    cluster.network.kill(client.environment);
    for (const copy of copies) cluster.discard(copy);
  }, ms + SECOND_CLUSTER_MS);
}

/** Nobody sent these to the original: whoever reads one there finds a record that was never sent. */
async function sendBeside(
  { cluster, bite }: Occurrence,
  platform: ReturnType<SimCluster['client']>,
  copies: readonly SimMachine[],
): Promise<void> {
  const bootstrap = copies.map(({ address }) => address).join(',');
  const client = await Client.open(platform, { bootstrap, connectTimeoutMs: FOR_EVER_MS, sasl: saslOf(cluster, 'app') });
  const { topics } = await client.admin.describeCluster();
  const producer = client.producer({ deliveryTimeoutMs: FOR_EVER_MS });
  for (let sent = 0; ; sent++) {
    const names = topics.map(({ name }) => name).filter((name) => !isInternal(name));
    await Promise.all(names.map((name) => producer.send(name, { key: 'beside', value: `beside-${sent}` })));
    bite();
    await sleep(platform.environment, 100);
  }
}
