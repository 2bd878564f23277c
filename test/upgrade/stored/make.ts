/** `node test/upgrade/stored/make.ts LEVEL…` lets the releases of these feature levels write their stored clusters. It needs Linux. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { tool } from '../../../scripts/repository.ts';
import { TemporaryDirectory } from '../../processes.ts';
import { IDS, ReleaseCluster, SINCE } from '../cluster.ts';
import { install } from '../install.ts';
import { importFrom, type Release, releaseAt } from '../releases.ts';
import { ShiftedClock, WRITTEN_AT } from './clock.ts';
import { store } from './contents.ts';
import { writeFlows } from './flows-writer.ts';
import { Writer } from './writer.ts';

/** An opened cluster may call its stored addresses before it has learnt the new ones, so no test may listen there. */
const ADDRESSES = { host: '127.70.76.1', firstPort: 19_401 };
/** The clusters of these levels are shut down. The others are killed, and their third broker misses the last writes. */
const SHUT_DOWN = [8, 16];
/** A broker writes a checkpoint of each state machine that has been idle for five seconds. */
const CHECKPOINT_MS = 7_000;

for (const level of process.argv.slice(2)) await make(releaseAt(Number(level)));
// The clients still retry the open transactions.
process.exit();

async function make(release: Release): Promise<void> {
  const { level } = release;
  const sources = await install(release);
  const signal = SHUT_DOWN.includes(level) ? 'SIGTERM' : 'SIGKILL';
  using directory = new TemporaryDirectory();
  using clock = new ShiftedClock(WRITTEN_AT);
  for (const folder of ['files', 'store', ...IDS.map((id) => `broker-${id}`)]) mkdirSync(directory.join(folder));
  await using cluster = new ReleaseCluster({ directory: directory.path, level, clock, ...ADDRESSES });
  await cluster.startBrokers(sources);

  const writer = new Writer(cluster, await connect(sources, cluster));
  await writer.writeFirstPart();
  if (level >= SINCE.workers) {
    await writeFlows(writer, cluster, sources, signal).catch((cause) => {
      throw new Error(`The worker's log:\n${cluster.worker?.said}`, { cause });
    });
  }
  await sleep(CHECKPOINT_MS);
  await writer.writeSecondPart();
  if (signal === 'SIGKILL') await cluster.endBrokers(signal, [3]);
  await writer.writeLastPart();
  await cluster.endBrokers(signal);
  await writer.client.close({ deadlineMs: 0 }).catch(() => {});

  const folders = readdirSync(directory.path).filter((name) => !name.endsWith('.yaml'));
  const list = store(release, directory.path, folders, writer.contents);
  const [node = '', ...biome] = tool('@biomejs/biome', 'biome');
  execFileSync(node, [...biome, 'format', '--write', list]);
  console.log(`Wrote the cluster of level ${level}.`);
}

async function connect(sources: string, { bootstrap }: ReleaseCluster) {
  const { exports } = (await import(`${sources}/package.json`, { with: { type: 'json' } })).default;
  const codecs = await Promise.all(
    ['lz4', 'snappy'].map(async (name) => (await importFrom(sources, exports[`./client/${name}`]))[`${name}Compression`]),
  );
  const sdk = await importFrom(sources, exports['./client']);
  return sdk.connect({ bootstrap, codecs });
}
