/**
 * `node test/docker/figures.ts` measures the image size, the time until a cluster is healthy (three open brokers, and three secure ones
 * with their worker), and the memory of an idle broker.
 */
import { execFileSync } from 'node:child_process';
import { setTimeout } from 'node:timers/promises';
import { ComposeCluster, SECURE_BROKERS } from './cluster.ts';
import { buildBrokerImage, buildWorkerImage, IMAGE } from './images.ts';

const REST_MS = 30_000;

process.env['TESTCONTAINERS_RYUK_DISABLED'] = 'true';
buildBrokerImage();
buildWorkerImage();
const size = Number(execFileSync('docker', ['image', 'inspect', '--format', '{{.Size}}', IMAGE], { encoding: 'utf8' }));
console.log(`image: ${(size / 1e6).toFixed(0)} MB`);
await measure('open', () => ComposeCluster.start(), ['flotilla-1', 'flotilla-2', 'flotilla-3']);
await measure('secure', () => ComposeCluster.startSecure(), SECURE_BROKERS);

async function measure(kind: string, start: () => Promise<ComposeCluster>, services: readonly string[]): Promise<void> {
  const started = performance.now();
  await using cluster = await start();
  console.log(`${kind}: healthy after ${((performance.now() - started) / 1000).toFixed(1)} s`);
  await setTimeout(REST_MS);
  for (const service of services) {
    const status = await cluster.compose(['exec', '-T', service, 'cat', '/proc/1/status']);
    console.log(`${service} at rest: ${(Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1]) / 1e3).toFixed(0)} MB resident`);
  }
}
