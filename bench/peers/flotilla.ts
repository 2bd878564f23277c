import { connect } from '../../src/client/index.ts';
import { DevCluster } from '../../test/dev-cluster.ts';
import { makeTopic, measureConsume, measureGap, measureLatency, measureProduce } from '../measures.ts';
import { DELETE_DELAY_MS, RECORD_BYTES, runRound, type System, type Workload } from './system.ts';

/** Starts three brokers with default settings, except that they free a deleted topic's disk space at once. */
export function startFlotilla({ env, ...options }: { env?: NodeJS.ProcessEnv; root?: string } = {}): Promise<DevCluster> {
  return DevCluster.start({ ...options, quiet: true, env: { ...env, FLOTILLA_LOG_SEGMENT_DELETE_DELAY_MS: String(DELETE_DELAY_MS) } });
}

/** Three Flotilla brokers and the SDK. They stop when `opened` is disposed. */
export async function openFlotilla(opened: AsyncDisposableStack): Promise<System> {
  const cluster = opened.use(await startFlotilla());
  const client = opened.use(await connect({ bootstrap: cluster.bootstrap }));
  const workload: Workload = {
    pids: [1, 2, 3].map((broker) => cluster.pid(broker)),
    topics: { createTopic: (topic) => makeTopic(client, topic), deleteTopic: (topic) => client.admin.deleteTopic(topic) },
    produceMBs: async (topic, records) => (await measureProduce(client, topic, { bytes: records * RECORD_BYTES })).megabytesPerSecond,
    consumeMBs: async (topic, records) => (await measureConsume(client, topic, records)).megabytesPerSecond,
    latency: (topic, records) => measureLatency(client, topic, records),
  };
  return {
    readyMs: cluster.readyMs,
    round: (plan) => runRound(workload, plan),
    async gapMs() {
      await makeTopic(client, 'failover');
      return (await measureGap(client, 'failover', (leader) => cluster.signal(leader, 'SIGKILL'))).gapMs;
    },
  };
}
