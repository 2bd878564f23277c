import { connect } from '../../src/client/index.ts';
import { DevCluster } from '../../test/dev-cluster.ts';
import { makeTopic, measureConsume, measureGap, measureLatency, measureProduce } from '../measures.ts';
import { cpuSecondsOf, largestResident, type Plan, RECORD_BYTES, type Result, recordsToMB } from './system.ts';

const LATENCY_RECORDS = 2000;
const WARM_UP_SHARE = 1 / 3;

/** Measures three Flotilla brokers and the SDK, with default settings. */
export async function measureFlotilla({ parts, records }: Plan): Promise<Result> {
  await using cluster = await DevCluster.start({ quiet: true });
  await using client = await connect({ bootstrap: cluster.bootstrap });
  for (const topic of ['warm', 'load', 'latency', 'failover']) await makeTopic(client, topic);
  let result: Result = { readyMs: cluster.readyMs };
  if (parts.has('produce') || parts.has('consume')) {
    await measureProduce(client, 'warm', { bytes: records * RECORD_BYTES * WARM_UP_SHARE });
    const pids = [1, 2, 3].map((broker) => cluster.pid(broker));
    const before = cpuSecondsOf(pids);
    const { megabytesPerSecond } = await measureProduce(client, 'load', { bytes: records * RECORD_BYTES });
    const cpuSecondsPerGB = (1000 * (cpuSecondsOf(pids) - before)) / recordsToMB(records);
    result = { ...result, produceMBs: megabytesPerSecond, cpuSecondsPerGB, residentMB: largestResident(pids) };
  }
  if (parts.has('latency')) {
    // NATS gets the same warm-up.
    await measureLatency(client, 'warm', LATENCY_RECORDS);
    const { p50Ms, p99Ms } = await measureLatency(client, 'latency', LATENCY_RECORDS);
    result = { ...result, p50Ms, p99Ms };
  }
  if (parts.has('consume')) result = { ...result, consumeMBs: (await measureConsume(client, 'load', records)).megabytesPerSecond };
  if (parts.has('gap'))
    result = { ...result, gapMs: (await measureGap(client, 'failover', (leader) => cluster.signal(leader, 'SIGKILL'))).gapMs };
  return result;
}
