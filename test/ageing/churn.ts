/** Creates things of every kind, uses them, and deletes or abandons them. Each has a name by which its remains can be found. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { connect } from '../../src/client/index.ts';
import { create } from '../worker/processes.ts';
import type { AgedCluster } from './aged-cluster.ts';

/** How long things are created in each cycle. */
const CHURN_MS = 30_000;
const NAME = /aged-([a-z]+)-[0-9a-f]{8}/gi;
const PURCHASE = { key: 'ann', value: JSON.stringify({ cents: 100 }) };

interface Kind {
  /** How many a cycle creates. */
  readonly count: number;
  /** Runs the whole life of one thing. `serial` counts them from 0 in each cycle. */
  live(cluster: AgedCluster, name: string, serial: number): Promise<unknown>;
}

const KINDS = {
  topic: {
    count: 12,
    async live({ client }, name, serial) {
      const variants = [{}, { 'cleanup.policy': 'compact' }, { 'remote.storage.enable': 'true' }];
      await client.admin.createTopic({ name, partitions: 2, configs: variants[serial % variants.length] });
      await client.admin.schedules.set(name, 'tick', { everyMs: 10_000, ...PURCHASE });
      await using producer = client.producer();
      await producer.send(name, PURCHASE);
      // Long enough for an upload.
      await delay(20_000);
      await client.admin.deleteTopic(name);
    },
  },
  group: {
    count: 12,
    async live({ client }, group) {
      await using subscription = client.subscribe('purchases', { group, from: 'beginning' });
      for await (const record of subscription) return record.ack();
    },
  },
  classic: {
    count: 6,
    async live({ bootstrap }, groupId) {
      const consumer = kafkaClient(bootstrap, groupId).consumer({ groupId, maxWaitTimeInMs: 500 });
      const received = Promise.withResolvers<void>();
      await consumer.subscribe({ topic: 'purchases', fromBeginning: true });
      await consumer.run({ eachMessage: async () => received.resolve() });
      await received.promise;
      await consumer.disconnect();
    },
  },
  queue: {
    count: 12,
    /** Half of the queues have no unfinished job. The others leave a backlog on a busy topic. */
    async live({ client }, group, serial) {
      await using queue = client.queue(serial % 2 === 0 ? 'quiet' : 'purchases', { group });
      for (const job of await queue.receive({ maxRecords: 1, waitMs: 2_000 })) await job.ack();
    },
  },
  job: {
    count: 30,
    /** None has a delay, because retention keeps a delayed job for ten more minutes. */
    async live({ client }, jobId) {
      await using producer = client.producer();
      await producer.send('jobs', { value: 'job', jobId });
    },
  },
  producer: {
    count: 20,
    async live({ bootstrap }, clientId) {
      const producer = kafkaClient(bootstrap, clientId).producer({ idempotent: true, createPartitioner: Partitioners.DefaultPartitioner });
      await producer.connect();
      await producer.send({ topic: 'purchases', messages: [PURCHASE] });
      await producer.disconnect();
    },
  },
  transaction: {
    count: 20,
    async live({ client }, transactionalId) {
      await using producer = client.producer({ transactionalId });
      await producer.transaction((transaction) => transaction.send('purchases', PURCHASE));
    },
  },
  client: {
    count: 20,
    async live({ bootstrap, brokers }, clientId, serial) {
      await using client = await connect({ bootstrap, clientId });
      await client.producer().send('purchases', PURCHASE);
      await request(`${brokers[serial % brokers.length]!.url}/api/topics/purchases`, { headers: { 'Flotilla-Client-Id': clientId } });
    },
  },
  subject: {
    count: 10,
    async live({ client: { admin } }, subject) {
      await admin.schemas.register(subject, { schema: { type: 'record', name: 'Row', doc: subject, fields: [] } });
      await admin.schemas.delete(subject);
      await admin.schemas.delete(subject, { permanent: true });
    },
  },
  user: {
    count: 6,
    async live({ client: { admin } }, user) {
      const acl = { principal: user, operation: 'read', resourceType: 'topic', resourceName: 'purchases' } as const;
      await admin.users.set(user, randomUUID());
      await admin.acls.create(acl);
      await admin.quotas.alter({ user }, { set: { consumer_byte_rate: 1_000_000 } });
      await admin.quotas.alter({ user }, { remove: ['consumer_byte_rate'] });
      await admin.acls.delete(acl);
      await admin.users.remove(user);
    },
  },
  connector: {
    count: 4,
    async live({ worker, files }, name) {
      const converters = { 'key.converter': 'StringConverter', 'value.converter': 'StringConverter' };
      await create(worker.url, name, { 'connector.class': 'FileStreamSink', topics: 'purchases', file: join(files, 'out'), ...converters });
      await delay(10_000);
      await request(`${worker.url}/connectors/${name}`, { method: 'DELETE' });
    },
  },
  query: {
    count: 3,
    async live(cluster, name) {
      await runSql(cluster, `CREATE TABLE \`${name}\` AS SELECT buyer, SUM(cents) AS cents FROM purchases GROUP BY buyer;`);
      await delay(10_000);
      await runSql(cluster, `DROP TABLE \`${name}\` DELETE TOPIC;`);
    },
  },
} satisfies Record<string, Kind>;

type KindName = keyof typeof KINDS;

/** Creates what lasts for the whole test, and keeps a little load on it until it is disposed of. */
export async function startSteadyLoad(cluster: AgedCluster): Promise<AsyncDisposable> {
  const { client } = cluster;
  const topics = {
    purchases: {},
    jobs: {},
    quiet: {},
    tiered: { 'remote.storage.enable': 'true', 'local.retention.ms': '15s' },
  };
  for (const [name, configs] of Object.entries(topics)) await client.admin.createTopic({ name, partitions: 1, configs });
  const producer = client.producer();
  await runSql(cluster, "CREATE STREAM purchases (buyer STRING KEY, cents INT) WITH (kafka_topic='purchases', value_format='JSON');");
  const queue = client.queue('jobs', { group: 'steady' });
  let isStopped = false;
  const produce = async () => {
    while (!isStopped) await Promise.all([producer.send('purchases', PURCHASE), producer.send('tiered', PURCHASE), delay(1_000)]);
  };
  const running = Promise.all([produce(), queue.run(() => {})]);
  // A failure is reported on disposal.
  running.catch(() => undefined);
  return {
    async [Symbol.asyncDispose]() {
      isStopped = true;
      await queue.close();
      await running;
    },
  };
}

/** Resolves when the last thing has been deleted or abandoned. Every call does the same work, however slow the machine is. */
export async function churn(cluster: AgedCluster): Promise<void> {
  const lives = Object.entries<Kind>(KINDS).flatMap(([kind, { count, live }]) =>
    Array.from({ length: count }, async (_, serial) => {
      await delay((serial * CHURN_MS) / count);
      await live(cluster, `aged-${kind}-${randomUUID().slice(0, 8)}`, serial);
    }),
  );
  await Promise.all(lives);
}

/** Returns the names of churned things that occur in the texts, by kind. */
export function churnedNamesIn(texts: readonly string[]): Partial<Record<KindName, string[]>> {
  const names = new Set(texts.flatMap((text) => text.match(NAME) ?? []).map((name) => name.toLowerCase()));
  return Object.groupBy(names, (name) => name.split('-')[1] as KindName);
}

/** Resolves with the response's body, and rejects unless the request has succeeded. */
export async function request(url: string, init?: RequestInit): Promise<string> {
  const response = await fetch(url, init);
  const body = await response.text();
  if (!response.ok) throw new Error(`${url} answered ${response.status}: ${body}`);
  return body;
}

export function runSql({ worker }: AgedCluster, ksql: string): Promise<string> {
  return request(`${worker.url}/ksql`, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify({ ksql }) });
}

function kafkaClient(bootstrap: string, clientId: string): Kafka {
  return new Kafka({ clientId, brokers: bootstrap.split(','), logLevel: logLevel.NOTHING });
}
