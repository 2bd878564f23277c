/** Starts the clusters that take the loads. Each has three brokers and a client of its own. */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { connect } from '../../src/client/index.ts';
import { brokerHeapFlags, brokerMallocSettings } from '../../src/platform/process/heap.ts';
import { PeerError } from '../command.ts';
import { makeTopic } from '../measures.ts';
import { startFlotilla } from '../peers/flotilla.ts';
import { JavaClient } from '../peers/java-client.ts';
import { startKafka } from '../peers/kafka.ts';
import { startNats } from '../peers/nats.ts';
import type { Topics } from '../peers/topics.ts';
import type { Load, LoadClient } from './loads.ts';
import { SdkClient } from './sdk.ts';

export const SYSTEMS = ['flotilla', 'kafka', 'kafka-synced', 'nats', 'sdk', 'unpaced', 'raft', 'beside', 'sdk-beside'] as const;
export type SystemName = (typeof SYSTEMS)[number];

export interface System {
  /** In the order of the brokers' ids, which begin at 1. */
  readonly pids: readonly number[];
  /** Whether the brokers run on Node. */
  readonly isNode: boolean;
  readonly client: LoadClient;
  readonly topics: Topics;
  /** Returns the id of the leader of partition 0. The floor has none, because it cannot fail over. */
  readonly leaderOf?: (topic: string) => Promise<number | undefined>;
  canRun(load: Load): boolean;
  /** Called before each round. */
  prepare?(): Promise<void>;
}

export interface Places {
  /** The checkout for the systems `beside` and `sdk-beside`. */
  readonly beside: string | undefined;
  /** For the processes of Node's brokers. */
  readonly env: NodeJS.ProcessEnv;
}

const onlyProduces = (load: Load) => load.action === 'produce' && load.readers === 0 && load.compression === 'none';

/** The system stops when `opened` is disposed. @throws PeerError */
export function openSystem(name: SystemName, places: Places, opened: AsyncDisposableStack): Promise<System> {
  if (name === 'raft') return openFloor(places.env, opened);
  if (name === 'kafka' || name === 'kafka-synced') return openKafka(name === 'kafka-synced', opened);
  return name === 'nats' ? openNats(opened) : openFlotilla(name, places, opened);
}

async function openFlotilla(name: SystemName, { beside, env }: Places, opened: AsyncDisposableStack): Promise<System> {
  const root = name === 'beside' || name === 'sdk-beside' ? beside : join(import.meta.dirname, '../..');
  if (root === undefined) throw new PeerError('Name the other checkout with --beside.');
  const settings = name === 'unpaced' ? { FLOTILLA_PRODUCE_MAX_PAUSE_MS: '0' } : {};
  const cluster = opened.use(await startFlotilla({ env: { ...env, ...settings }, root }));
  const { bootstrap } = cluster;
  const sdk: { connect: typeof connect } = await import(pathToFileURL(resolve(root, 'src/client/index.ts')).href);
  const open = () => sdk.connect({ bootstrap });
  const admin = opened.use(await open());
  const usesSdk = name === 'sdk' || name === 'sdk-beside';
  return {
    pids: [1, 2, 3].map((broker) => cluster.pid(broker)),
    isNode: true,
    client: usesSdk ? new SdkClient(open) : opened.use(await JavaClient.start(bootstrap)),
    topics: {
      createTopic: (topic, partitions) => makeTopic(admin, topic, partitions),
      deleteTopic: (topic) => admin.admin.deleteTopic(topic),
    },
    leaderOf: async (topic) => (await admin.admin.describeTopic(topic)).partitions[0]?.leader,
    canRun: ({ action }) => !usesSdk || action === 'produce' || action === 'replay',
  };
}

let kafka: { readonly pids: readonly number[]; readonly client: JavaClient } | undefined;

/** Both systems share one cluster, so that it warms up once. The key is the default of each topic's `flush.messages`. */
async function openKafka(isSynced: boolean, opened: AsyncDisposableStack): Promise<System> {
  if (kafka === undefined) {
    const { bootstrap, pids } = opened.use(await startKafka());
    kafka = { pids, client: opened.use(await JavaClient.start(bootstrap)) };
  }
  const { pids, client } = kafka;
  const prepare = () => client.configure('log.flush.interval.messages', String(isSynced ? 1 : Number.MAX_SAFE_INTEGER));
  return { pids, isNode: false, client, topics: client, leaderOf: (topic) => client.leaderOf(topic), canRun: () => true, prepare };
}

async function openNats(opened: AsyncDisposableStack): Promise<System> {
  const { pids, client } = await startNats(opened);
  const canRun = (load: Load) => onlyProduces(load) && load.partitioning === 'default';
  return { pids, isNode: false, client, topics: client, leaderOf: (topic) => client.leaderOf(topic), canRun };
}

async function openFloor(env: NodeJS.ProcessEnv, opened: AsyncDisposableStack): Promise<System> {
  const directory = opened.adopt(mkdtempSync(join(tmpdir(), 'flotilla-floor-')), (path) => rmSync(path, { recursive: true, force: true }));
  const start = (name: string) =>
    fork(join(import.meta.dirname, 'raft-broker.ts'), [join(directory, name)], {
      // Linux divides the CPU between sessions first. Flotilla's and Kafka's brokers each have their own, so these must too.
      detached: true,
      execArgv: [...brokerHeapFlags(0)],
      env: { ...process.env, ...brokerMallocSettings, ...env },
    });
  const brokers = ['1', '2', '3'].map((name) => opened.adopt(start(name), (broker) => void broker.kill('SIGKILL')));
  const answer = async (broker: ChildProcess) => (await once(broker, 'message', { signal: AbortSignal.timeout(120_000) }))[0] as number[];
  const ports = await Promise.all(brokers.map(answer));
  const ask = (message: number | number[][]) => {
    for (const broker of brokers) broker.send(message);
    return Promise.all(brokers.map(answer));
  };
  await ask(ports);
  const topics = { createTopic: (_: string, partitions: number) => ask(partitions), deleteTopic: () => ask(0) };
  const client = opened.use(await JavaClient.start(`127.0.0.1:${ports[0]?.[0]}`));
  return { pids: brokers.map(({ pid }) => pid as number), isNode: true, client, topics, canRun: onlyProduces };
}
