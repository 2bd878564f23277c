/**
 * `node test/jepsen-lite/kill-all.ts [--kills N --seconds N --seed N --brokers N --set key=value]`
 *
 * Repeatedly kills all brokers at once, at random times under load, and restarts them on the same directories. Every few kills, everything
 * is read back and checked as in jepsen-lite. At the end, the topics of all rounds are read once more. Exits with 1 on any anomaly, if a
 * broker exited by itself, or if the cluster did not recover in time.
 */
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { crc32 } from 'node:zlib';
import { connect } from '../../src/client/index.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import type { Anomaly } from './checker.ts';
import { Cluster } from './cluster.ts';
import { Gaps } from './gaps.ts';
import { report } from './report.ts';
import { LogWorkload } from './workloads/log.ts';

const KILLS_A_ROUND = 10;
/** About 1,100 records per second per producer, so that many frames are in flight when the brokers die. */
const BURST = 5;
/** The share of kills that hit while brokers are still starting after the previous kill. */
const WHILE_STARTING = 0.25;
/** The share of kills that hit the brokers one after another. */
const ONE_BY_ONE = 0.3;
const RECOVER_WITHIN_MS = 30_000;
const LOST: readonly Anomaly[] = ['lost-write', 'unseen'];

const { values } = parseArgs({
  options: {
    kills: { type: 'string', default: '100' },
    seconds: { type: 'string', default: '100000' },
    seed: { type: 'string', default: String(Date.now() % 1e6) },
    brokers: { type: 'string', default: '3' },
    port: { type: 'string' },
    // Small files, so that they fill and roll within a few kills.
    set: { type: 'string', multiple: true, default: ['flotilla.wal.file.bytes=1MiB', 'log.segment.bytes=200KiB'] },
  },
});
const replay = `node test/jepsen-lite/kill-all.ts --kills ${values.kills} --seed ${values.seed}${values.set.map((each) => ` --set ${each}`).join('')}`;
console.log(replay);
const random = new SeededRandom(Number(values.seed));
const startedMs = performance.now();
const elapsedSeconds = () => (performance.now() - startedMs) / 1000;
const totals = { kills: 0, acknowledged: 0, lost: 0, doubled: 0, other: 0 };
/** A digest of what was read back and checked, for the topic of each earlier round. */
const kept = new Map<string, string>();
const failures: string[] = [];

await using cluster = await Cluster.start({
  brokers: Number(values.brokers),
  port: values.port === undefined ? undefined : Number(values.port),
  set: values.set,
});
while (totals.kills < Number(values.kills) && elapsedSeconds() < Number(values.seconds) && failures.length === 0) {
  await round(`round-${kept.size + 1}`, Math.min(KILLS_A_ROUND, Number(values.kills) - totals.kills));
}
for (const [topic, sum] of kept) {
  const again = await sumOf(topic);
  if (again !== sum) failures.push(`${topic} held ${sum} after its round, and ${again} at the end`);
}
failures.push(...cluster.crashes);
for (const failure of failures) console.log(`  ${failure}`);
const { kills, acknowledged, lost, doubled, other } = totals;
console.log(
  `ran: ${kills} kills of all ${values.brokers} brokers in ${elapsedSeconds().toFixed(0)} s; ${acknowledged} records acknowledged, ${lost} lost, ${doubled} doubled, ${other} other anomalies`,
);
const valid = failures.length === 0 && lost + doubled + other === 0 && kills > 0 && acknowledged > 0;
if (!valid) {
  cluster.keep = true;
  console.log(`the brokers' logs and data stay in ${cluster.directory}`);
}
console.log(`${valid ? 'valid' : 'INVALID'}: ${replay}`);
// See main.ts.
process.exit(valid ? 0 : 1);

/** Creates a topic, kills the brokers under load, then reads everything back and checks it. */
async function round(topic: string, killsInRound: number): Promise<void> {
  const gaps = new Gaps();
  const workload = await LogWorkload.start({ bootstrap: cluster.bootstrap, gaps }, { topic, burst: BURST });
  await workload.acknowledges(AbortSignal.timeout(RECOVER_WITHIN_MS));
  for (let kill = 0; kill < killsInRound; kill++) {
    await setTimeout(random.between(0, 1_000));
    const recovered = gaps.begin('kill-all');
    await killAll();
    totals.kills++;
    const starting = Promise.all(cluster.ids.map((id) => cluster.start(id)));
    if (random.chance(WHILE_STARTING)) await setTimeout(random.between(0, 500));
    else await Promise.all([starting, workload.acknowledges(AbortSignal.timeout(RECOVER_WITHIN_MS))]);
    recovered();
  }
  await Promise.all(cluster.ids.map((id) => cluster.start(id)));
  const findings = await workload.finish();
  const { counts, sends } = findings.verdict;
  const sum = (names: readonly Anomaly[]) => names.reduce((total, name) => total + counts[name], 0);
  totals.acknowledged += sends.ok;
  totals.lost += sum(LOST);
  totals.doubled += counts.duplicate;
  totals.other += sum(Object.keys(counts) as Anomaly[]) - sum(LOST) - counts.duplicate;
  if (!report(findings, gaps)) failures.push(`${topic} failed its check (see above)`);
  kept.set(topic, await sumOf(topic));
  console.log(
    `${elapsedSeconds().toFixed(0).padStart(5)} s  ${topic}: ${totals.kills} kills so far, ${totals.acknowledged} records acknowledged`,
  );
}

async function killAll(): Promise<void> {
  const oneByOne = random.chance(ONE_BY_ONE);
  await Promise.all(
    cluster.ids.map(async (id) => {
      if (oneByOne) await setTimeout(random.between(0, 300));
      await cluster.broker(id).kill();
    }),
  );
}

/** Returns each partition's end offset and a checksum of its offsets and values. */
async function sumOf(topic: string): Promise<string> {
  await using client = await connect({ bootstrap: cluster.bootstrap });
  const { partitions } = await client.admin.describeTopic(topic);
  const ends = await client.admin.listOffsets(partitions.map(({ partition }) => ({ topic, partition, at: 'end' as const })));
  const sums = ends.map(() => 0);
  const next = ends.map(() => 0);
  await using consumer = client.consumer({ topics: [topic], from: 'beginning', signal: AbortSignal.timeout(RECOVER_WITHIN_MS) });
  for await (const { partition, records } of consumer.batches()) {
    for (const { offset, value } of records) sums[partition] = crc32(value ?? '', crc32(`${offset}`, sums[partition]));
    next[partition] = (records.at(-1)?.offset ?? -1) + 1;
    if (ends.every((end, at) => (next[at] as number) >= end)) break;
  }
  return ends.map((end, at) => `${end}:${sums[at]}`).join(' ');
}
