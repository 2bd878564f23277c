import { once } from 'node:events';
import { connect } from 'node:net';
import { usageOf } from '../../test/dev-cluster.ts';
import { JavaClient } from './java-client.ts';
import { DELETE_DELAY_MS, GAP_RECORDS_PER_SECOND, Peer, PeerError, pause, readyAfter, runRound, type System } from './system.ts';

const BROKERS = 3;
const PORT = 39092;
export const BOOTSTRAP = `127.0.0.1:${PORT}`;
/** Longer than Kafka needs to detect the failure (broker.session.timeout.ms is 9 s) and elect a new leader. */
const GAP_SECONDS = 20;
const KILL_AFTER_MS = 2000;

/** Producer settings tuned for throughput. The buffer is as large as that of Flotilla's SDK. */
export const LARGE_BATCHES = ['batch.size=262144', 'linger.ms=5', 'buffer.memory=67108864', 'max.request.size=8388608'];

/** Finds Kafka's script in the directory of the peers. @throws PeerError */
export function findKafka(directory: string | undefined): Peer {
  const kafka = directory === undefined ? undefined : new Peer(directory, 'kafka', 'data/pids');
  if (kafka?.isThere) return kafka;
  const problem = directory === undefined ? 'Set --peers or $FLOTILLA_PEERS to a directory with the' : `${directory} has no`;
  throw new PeerError(`${problem} script kafka/kafka. bench/peers.ts describes the script.`);
}

/**
 * Starts three brokers at {@link BOOTSTRAP}, which stop when `opened` is disposed. Returns the milliseconds until they were ready.
 * @throws PeerError if Kafka is already running, or does not start
 */
export async function startKafka(peer: Peer, opened: AsyncDisposableStack): Promise<number> {
  if (peer.pids().length > 0) throw new PeerError('Kafka is already running. Stop it with kafka/kafka down in the directory of the peers.');
  await peer.install();
  opened.defer(() => peer.stop());
  const ready = readyAfter(async () => (await brokersKnown()) === BROKERS);
  const [readyMs] = await Promise.all([ready, peer.run('up', String(BROKERS), `log.segment.delete.delay.ms=${DELETE_DELAY_MS}`)]);
  // Kafka's ports are fixed, so the cluster that responds could be a different one.
  if (peer.pids().some((pid) => usageOf(pid) === undefined))
    throw new PeerError(`A Kafka broker has exited. Check whether another program listens on ${BOOTSTRAP}.`);
  return readyMs;
}

/**
 * Apache Kafka with acks=all, writing to the page cache. Returns a function that takes the producer settings that differ from the defaults.
 * All its systems share the brokers and the client's JVM.
 */
export async function openKafka(peer: Peer, opened: AsyncDisposableStack): Promise<(settings: readonly string[]) => System> {
  const readyMs = await startKafka(peer, opened);
  const client = opened.use(await JavaClient.start(BOOTSTRAP));
  let gapMs: Promise<number> | undefined;
  return (settings) => ({
    readyMs,
    round: (plan) =>
      runRound(
        {
          pids: peer.pids(),
          topics: client,
          produceMBs: (topic, records) => client.produceMBs(topic, records, settings),
          consumeMBs: (topic, records) => client.consumeMBs(topic, records),
          latency: (topic, records) => client.latency(topic, records),
        },
        plan,
      ),
    gapMs() {
      // A second kill would end the majority.
      gapMs ??= gap(client, peer);
      return gapMs;
    },
  });
}

/** With a steady load on one partition, the highest latency is that of the record sent when the leader was killed. */
async function gap(client: JavaClient, peer: Peer): Promise<number> {
  await client.createTopic('failover', 1);
  const leader = await client.leaderOf('failover');
  const pid = peer.pids()[leader - 1];
  if (pid === undefined) throw new PeerError(`Kafka's broker ${leader} has no process id.`);
  const [{ maxMs }] = await Promise.all([
    client.latency('failover', GAP_SECONDS * GAP_RECORDS_PER_SECOND, GAP_RECORDS_PER_SECOND),
    pause(KILL_AFTER_MS).then(() => process.kill(pid, 'SIGKILL')),
  ]);
  return maxMs;
}

/** Returns the number of brokers in the first broker's response to Metadata v0. Rejects if the broker does not respond. */
async function brokersKnown(): Promise<number> {
  const socket = connect({ port: PORT, host: '127.0.0.1' });
  socket.setTimeout(1000, () => socket.destroy(new Error('Kafka did not respond.')));
  try {
    await once(socket, 'connect');
    const request = Buffer.alloc(18);
    request.writeInt32BE(14, 0);
    request.writeInt16BE(3, 4); // Metadata
    request.writeInt16BE(-1, 12); // no client id; no topics
    socket.write(request);
    const [answer] = await once(socket, 'data');
    return (answer as Buffer).readInt32BE(8);
  } finally {
    socket.destroy();
  }
}
