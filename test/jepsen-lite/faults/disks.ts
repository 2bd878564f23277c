/** Disk faults and power cuts. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { anyBroker, attempt, type Fault, seconds, someBrokers, someTime, type World } from './fault.ts';

/** How long a sync hangs. A broker gives up its leaderships if its disk takes 2 s. */
const STALL_MS = 5_000;
const STALLED_MS = 12_000;
/** A broker exits when its disk fails, but it may not notice the failure if it writes nothing. */
const NOTICED_WITHIN_MS = 5_000;
const POLL_INTERVAL_MS = 50;
const FLIPS = 8;
const SCRUB_WITHIN_MS = 10_000;

export const disks = {
  /** The file system reports that it is full, and WAL writes fail with ENOSPC. */
  'disk-full': fault(async (world) => {
    await failing(world, someBrokers(world), ['stat * full', 'write wal/ enospc 1'], someTime(world));
  }),
  /** One write or sync fails. The broker exits, and must not trust the page cache for that data. */
  'disk-error': fault(async (world) => {
    const calls = world.random.pick(['sync wal/', 'write wal/', 'sync groups/', 'write groups/', 'sync *']);
    const one = anyBroker(world);
    await failing(world, [one], [`${calls} eio 1`], NOTICED_WITHIN_MS, () => world.cluster.broker(one).pid === undefined);
  }),
  /** Each sync hangs. */
  'disk-stall': fault((world) => failing(world, [anyBroker(world)], [`sync * slow ${STALL_MS}`], STALLED_MS)),
  'disk-slow': fault(async (world) => {
    const ms = Math.round(world.random.between(5, 200));
    await failing(world, someBrokers(world), [`sync * slow ${ms}`, `write * slow ${Math.ceil(ms / 20)}`], someTime(world));
  }),
  /** One machine loses power. */
  'power-cut': fault((world) => unpowered(world, [anyBroker(world)])),
  /** All machines lose power. */
  'power-cut-all': fault((world) => unpowered(world, world.cluster.ids)),

  /** Flips bits on the disk of a running broker, and then has the broker scrub it. */
  rot: { of: 'brokers', set: ['flotilla.wal.file.bytes=1MiB', 'log.segment.bytes=100KiB'], inflict: rotted },
  /** One broker returns with an empty disk. */
  wipe: {
    of: 'brokers',
    inflict: async ({ cluster, frail, random, say }) => {
      const ms = random.between(0, 3_000);
      say(`the disk of ${frail} is empty, away for ${seconds(ms)}`);
      await cluster.wipe(frail);
      await setTimeout(ms);
      await cluster.start(frail);
    },
  },
} satisfies Record<string, Fault>;

function fault(inflict: Fault['inflict']): Fault {
  return { of: 'brokers', needs: 'machines', inflict };
}

/** Applies rules of test/faults/disk-faults.c for a time, or until the stop condition holds. Restarts brokers that exit as a result. */
async function failing(
  { cluster, say }: World,
  brokers: readonly number[],
  rules: readonly string[],
  ms: number,
  enough: () => boolean = () => false,
): Promise<void> {
  say(`disk of ${brokers.join(', ')} for ${seconds(ms)}: ${rules.join('; ')}`);
  const excused = brokers.map((id) => cluster.excuse(id));
  const heal = brokers.map((id) => cluster.machine(id).breakDisk(...rules));
  const deadline = performance.now() + ms;
  while (performance.now() < deadline && !enough()) await setTimeout(POLL_INTERVAL_MS);
  for (const each of heal) each();
  await Promise.all(brokers.map((id) => cluster.start(id)));
  for (const each of excused) each();
}

async function unpowered({ cluster, random, say }: World, brokers: readonly number[]): Promise<void> {
  const ms = random.between(0, 2_000);
  say(`power cut of ${brokers.join(', ')} for ${seconds(ms)}: ${await cluster.cutPower(brokers, random)}`);
  await setTimeout(ms);
  await Promise.all(brokers.map((id) => cluster.start(id)));
}

async function rotted({ cluster, client, frail, random, say }: World): Promise<void> {
  const directory = cluster.groupsOf(frail);
  const files = existsSync(directory) ? readdirSync(directory, { recursive: true, encoding: 'utf8' }) : [];
  const segments = files.filter((name) => name.endsWith('.log')).map((name) => join(directory, name));
  const flipped: string[] = [];
  for (let flip = 0; flip < FLIPS && segments.length > 0; flip++) {
    const path = random.pick(segments);
    const at = random.below(statSync(path, { throwIfNoEntry: false })?.size ?? 0);
    if (await flipBit(path, at, random.below(8))) flipped.push(`${nameOf(path.slice(directory.length + 1))}@${at}`);
  }
  say(flipped.length === 0 ? `${frail} has no segment yet` : `bits of ${frail} flip: ${flipped.join(', ')}`);
  if (flipped.length === 0) return;
  await attempt(client.admin.scrub({ now: true }, { timeoutMs: SCRUB_WITHIN_MS }));
  const deadline = performance.now() + SCRUB_WITHIN_MS;
  const isScrubbing = async () => {
    const brokers = await attempt(client.admin.scrub({ now: false }, { timeoutMs: SCRUB_WITHIN_MS }));
    return brokers?.find(({ brokerId }) => brokerId === frail)?.running === true;
  };
  while (performance.now() < deadline && (await isScrubbing())) await setTimeout(POLL_INTERVAL_MS * 10);
}

/** `UUID-PARTITION.GENERATION/OFFSET-INDEX.log`, without most of the digits. */
function nameOf(segment: string): string {
  return segment.replace(/^\w{28}/, '…').replace(/\/0*(\d+)-.*/, '/$1');
}

/** Returns false if the byte no longer exists. */
async function flipBit(path: string, at: number, bit: number): Promise<boolean> {
  const file = await open(path, 'r+').catch(() => undefined);
  if (file === undefined) return false;
  try {
    const byte = Buffer.alloc(1);
    if ((await file.read(byte, 0, 1, at)).bytesRead === 0) return false;
    await file.write(Buffer.of((byte[0] ?? 0) ^ (1 << bit)), 0, 1, at);
    return true;
  } finally {
    await file.close();
  }
}
