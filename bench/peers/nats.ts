import { NatsClient } from './nats-client.ts';
import {
  GAP_RECORDS_PER_SECOND,
  largestResident,
  PARTITIONS,
  type Peer,
  PeerError,
  pause,
  RECORD_BYTES,
  type Result,
  readyAfter,
  type System,
} from './system.ts';

const PORTS = [14222, 14223, 14224];
const GAP_SECONDS = 15;
const ATTEMPTS = 3;

/** NATS JetStream with three replicas and `sync_interval: always`, which matches the durability of Flotilla's acknowledgements. */
export async function openNats(peer: Peer, opened: AsyncDisposableStack): Promise<System> {
  await peer.install();
  opened.defer(() => peer.stop());
  // Probe for readiness here, because the script only waits for a fixed time.
  const [readyMs] = await Promise.all([readyAfter(hasLeader), peer.run('up', 'always')]);
  return {
    readyMs,
    round: async ({ parts, records }) =>
      parts.has('produce') || parts.has('latency') ? perf(peer, parts.has('produce') ? records : 1) : {},
    gapMs: () => gap(peer),
  };
}

/** The tool deletes the streams of its previous run. It is compiled ahead of time, so a new process needs no warm-up. */
async function perf(peer: Peer, records: number): Promise<Result> {
  const text = await persist(() => peer.run('perf', String(records), String(RECORD_BYTES), String(PARTITIONS)));
  const produced = Number(/pipelined: .* ([\d.]+) MB\/s/.exec(text)?.[1]);
  const [, p50, p99] = /one in flight: p50 ([\d.]+) ms p99 ([\d.]+) ms/.exec(text) ?? [];
  if (Number.isNaN(produced) || p50 === undefined) throw new PeerError(`Cannot parse the output of the NATS tool: ${text}`);
  const measured: Result = { p50Ms: Number(p50), p99Ms: Number(p99) };
  return records === 1 ? measured : { ...measured, produceMBs: produced, residentMB: largestResident(peer.pids()) };
}

/** Retries, because the NATS client gives up if the servers accept nothing for 200 ms, which sometimes happens. */
async function persist(attempt: () => Promise<string>): Promise<string> {
  for (let left = ATTEMPTS - 1; ; left--) {
    try {
      return await attempt();
    } catch (error) {
      if (left === 0 || !(error instanceof PeerError && error.message.includes('stalled'))) throw error;
    }
  }
}

/** Whether JetStream responds, which requires an elected metadata leader. */
async function hasLeader(): Promise<boolean> {
  using client = await NatsClient.connect(PORTS[0] as number);
  const info = (await client.request('$JS.API.INFO', '', 500)) as { readonly error?: unknown };
  return info.error === undefined;
}

async function gap(peer: Peer): Promise<number> {
  using admin = await NatsClient.connect(PORTS[0] as number);
  const stream = { name: 'failover', subjects: ['failover'], num_replicas: 3, storage: 'file', retention: 'limits' };
  const made = (await admin.request('$JS.API.STREAM.CREATE.failover', JSON.stringify(stream), 10_000)) as {
    readonly cluster?: { readonly leader?: string };
  };
  const leader = Number(/^n(\d)$/.exec(made.cluster?.leader ?? '')?.[1]) - 1;
  const pid = peer.pids()[leader];
  if (pid === undefined) throw new PeerError(`NATS reported no leader: ${JSON.stringify(made)}`);
  // Connect to a node that will not be killed.
  using client = await NatsClient.connect(PORTS[(leader + 1) % PORTS.length] as number);
  let last = performance.now();
  let longest = 0;
  const payload = 'x'.repeat(100);
  const send = setInterval(() => {
    client.publish('failover', payload, (answer) => {
      if (answer.includes('"error"')) return;
      const now = performance.now();
      longest = Math.max(longest, now - last);
      last = now;
    });
  }, 1000 / GAP_RECORDS_PER_SECOND);
  await pause(2000);
  longest = 0;
  process.kill(pid, 'SIGKILL');
  await pause(GAP_SECONDS * 1000);
  clearInterval(send);
  return Math.max(longest, performance.now() - last);
}
