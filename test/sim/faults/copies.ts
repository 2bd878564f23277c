import { isInternal } from '../../../src/base/internal-topics.ts';
import { Client } from '../../../src/client/client.ts';
import { sleep } from '../../../src/client/wait.ts';
import type { SimCluster } from '../../../src/testing/world/cluster.ts';
import type { SimMachine } from '../../../src/testing/world/machine.ts';
import { allIntact } from '../convergence.ts';
import { saslOf } from '../security.ts';
import { type Fault, type Occurrence, victimOf } from './fault.ts';

/** Faults that copy disks and start brokers on the copies. */
export const copyFaults: readonly Fault[] = [
  {
    name: 'clone',
    about: 'a second process starts on another machine with a copy of a broker’s disk, and may advertise the original’s address',
    inflict: clone,
  },
  {
    name: 'older-disk',
    about: 'a broker returns with an earlier copy of its own disk, as soon as all replicas are intact',
    inflict: returnOlder,
  },
  {
    name: 'second-cluster',
    about: 'copies of all disks run as a second cluster at other addresses and accept records; the original must not be affected',
    inflict: runBeside,
  },
];

/** A clone lasts this much longer than other faults, because it first queries the cluster and is restarted if it is refused. */
const CLONE_MS = 3_000;
/** The time for a broker to start and register. */
const REGISTERED_MS = 2_000;

function clone(occurrence: Occurrence): void {
  const copied = occurrence.random.pick([copyRunning, copyRunning, copyStopped, replaceUnreachable]);
  copied(occurrence, victimOf(occurrence));
}

function copyRunning(occurrence: Occurrence, original: SimMachine): void {
  const { random, ms } = occurrence;
  run(occurrence, copyOf(occurrence, original), random.pick([0, random.between(0, ms)]));
}

/** Moves a stopped broker to another machine by copying its disk, and then starts the old machine as well. */
function copyStopped(occurrence: Occurrence, original: SimMachine): void {
  const { cluster, random, ms, until, up } = occurrence;
  cluster.kill(original.id);
  run(occurrence, copyOf(occurrence, original), 0);
  until(() => up(original.id), random.between(0, ms + CLONE_MS));
}

/**
 * Starts an older disk snapshot in place of an unreachable broker. The cluster can tell that it is older, because another process has
 * registered since.
 */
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

/** Runs the task after `ms`, unless all faults are healed first. */
function later({ cluster, until }: Occurrence, ms: number, task: () => void): void {
  const dueMs = cluster.time.nowMs + ms;
  until(() => {
    if (cluster.time.nowMs >= dueMs) task();
  }, ms);
}

/**
 * If the copy has replaced the broker, its disk is the newest. That disk moves to the broker's machine, or the machine's older disk
 * returns.
 */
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

/** The interval in milliseconds and the number of checks for all replicas being intact. After that, the fault gives up. */
const POLL_INTERVAL_MS = 200;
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
      later(occurrence, POLL_INTERVAL_MS, () => look(looks - 1));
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
    // The cluster can tell that the copy is older only if another process has registered since.
    if (machine.environment === environment) cluster.kill(id);
    up(id);
    look(LOOKS);
  });
}

/**
 * Whether other machines have intact copies of all the machine's data. Corruption on one disk plus the loss of another would hit two
 * replicas of three.
 */
export function canLose(cluster: SimCluster, machine: SimMachine): boolean {
  const isWhole = allIntact(cluster, { without: machine.id, leastVoters: 3 });
  return isWhole && cluster.machines.every((other) => other === machine || !(other.hasBitRot || other.wiped));
}

/** The timeout for the second cluster's client, which ends together with that cluster. */
const FOR_EVER_MS = 1e9;
/** The time that a cluster needs to start and accept records. */
const SECOND_CLUSTER_MS = 4_000;

function runBeside(occurrence: Occurrence): void {
  const { cluster, random, ms, until, startCopy, lineages } = occurrence;
  // Allow one second cluster at a time, with disks of the same age. An older disk among them would be an undetected data loss.
  if ([...cluster.copies].some(({ apart }) => apart) || cluster.machines.some(({ disk }) => lineages.isBehind(disk))) return;
  const unsynced = random.chance(0.5);
  const copies: SimMachine[] = [];
  const voters = () => copies.filter(({ id }) => cluster.isController(id)).map(({ id, address }) => `${id}@${address}`);
  const bucket = copyBucket(cluster);
  const differs = () => ({ 'controller.quorum.voters': voters().join(','), ...bucket });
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

/** The copies have the original's cluster id, so they need a bucket of their own. Returns the setting for that. */
function copyBucket({ settings, stores, copied }: SimCluster): Record<string, string> {
  const url = settings['flotilla.remote.storage.url'];
  if (url === undefined) return {};
  const copy = stores.at(`${url}-${copied}`);
  copy.fill(stores.at(String(url)).objects);
  return { 'flotilla.remote.storage.url': copy.url };
}

/** These records were never sent to the original cluster, so the checker reports any that are read there. */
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
