/** More load than the brokers can take. */
import { flood } from '../../flood.ts';
import { attempt, type Fault, seconds, someTime } from './fault.ts';

const TOPIC = 'flooded';
/** So that a long run does not fill the disk. */
const RETENTION = { 'retention.bytes': String(16 << 20), 'segment.bytes': String(8 << 20) };
const CALL_MS = 5_000;
const CONNECTIONS = 300;
const IN_FLIGHT = 100;
/** The connections then close with what they still have in flight. */
const DRAIN_MS = 2_000;

export const load = {
  /** Floods the leaders of a topic that the workload does not use. */
  overload: {
    of: 'brokers',
    needs: 'plaintext',
    inflict: async (world) => {
      const { client, cluster, say } = world;
      const sendMs = someTime(world);
      await attempt(client.admin.createTopic({ name: TOPIC, partitions: 3, replicas: 3, configs: RETENTION }, { timeoutMs: CALL_MS }));
      const { partitions } = await client.admin.describeTopic(TOPIC, { timeoutMs: CALL_MS });
      // Requests that a broker refuses are load too, so a leader that has changed does no harm.
      const targets = partitions.map(({ partition, leader }) => {
        const broker = leader || 1;
        return { host: cluster.hostOf(broker), port: cluster.clientPortOf(broker), partition };
      });
      say(`${CONNECTIONS} connections flood ${TOPIC} for ${seconds(sendMs)}`);
      const requests = { connections: CONNECTIONS, inFlight: IN_FLIGHT, recordBytes: 100 };
      const { acknowledged, failed } = await flood({ topic: TOPIC, targets, ...requests, sendMs, drainMs: DRAIN_MS });
      say(`${acknowledged} requests were acknowledged, and ${failed} were refused or abandoned`);
    },
  },
} satisfies Record<string, Fault>;
