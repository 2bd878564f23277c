/** Compares what an opened cluster's brokers have with the list of what was put in, and then goes on using each part. */
import { expect } from 'vitest';
import { type Client, connect } from '../../../src/client/index.ts';
import { IDS, type ReleaseCluster } from '../cluster.ts';
import { OPENED_AT } from './clock.ts';
import type { Contents, ListedJob, ListedRecord } from './contents.ts';
import { inLogOrder, read, send, textOf } from './records.ts';
import { QUEUE } from './writer.ts';

export interface Opened {
  readonly cluster: ReleaseCluster;
  /** A super user's client. */
  readonly client: Client;
  readonly contents: Contents;
}

export async function expectTopics({ client, contents }: Opened): Promise<void> {
  const { admin } = client;
  expect(client.clusterId).toBe(contents.clusterId);
  expect(await ownSettings(client, 'cluster')).toMatchObject(contents.settings);
  expect((await admin.listTopics()).map(({ name }) => name)).not.toContain('deleted');
  for (const [topic, { partitions, configs, records }] of Object.entries(contents.topics)) {
    expect((await admin.describeTopic(topic)).partitions, topic).toHaveLength(partitions);
    expect(await ownSettings(client, { topic }), topic).toEqual(configs);
    const found = await read(client, topic);
    if (configs['cleanup.policy'] === 'compact') {
      expect(records, topic).toEqual(expect.arrayContaining(found));
      expect(latestByKey(found), topic).toEqual(latestByKey(records));
    } else expect(found, topic).toEqual(inLogOrder(records));
  }
}

/** Each replica has the records and takes writes, also the one that missed the last ones. */
export async function expectReplicas({ client, contents }: Opened): Promise<void> {
  const { partitions, records } = contents.topics.orders;
  await using producer = client.producer();
  for (const broker of IDS) {
    for (let partition = 0; partition < partitions; partition++) {
      await client.admin.transferLeader('orders', partition, broker);
      const [sent] = await send(producer, 'orders', [{ key: 'new', value: `led by ${broker}`, partition }]);
      expect(sent.offset).toBe(records.filter((record) => record.partition === partition).length);
      records.push(sent);
    }
    expect(await read(client, 'orders'), `broker ${broker}`).toEqual(inLogOrder(records));
  }
}

export async function expectGroups({ client, contents }: Opened): Promise<void> {
  for (const [group, expected] of Object.entries(contents.groups)) {
    const { offsets } = await client.admin.groups.describe(group);
    expect(offsets.toSorted(byPartition), group).toMatchObject(expected.toSorted(byPartition));
  }
  const next = contents.topics.trimmed.records.find(({ offset }) => offset === contents.groups.billing.at(-1).offset);
  await using member = client.subscribe('trimmed', { group: 'billing' });
  for await (const { value } of member) {
    expect(textOf(value)).toBe(next.value);
    break;
  }
}

export async function expectAccess({ cluster, client, contents }: Opened): Promise<void> {
  const { passwords, acls, quotas, userGroups } = contents.access;
  const { admin } = client;
  expect((await admin.users.list()).map(({ name }) => name).sort()).toEqual(Object.keys(passwords).sort());
  expect(Object.fromEntries((await admin.users.listGroups()).map(({ name, members }) => [name, members]))).toEqual(userGroups);
  expect(await admin.quotas.list()).toEqual(quotas.map(({ user, values }) => ({ entity: { user }, values })));
  const rules = await admin.acls.list();
  expect(rules).toHaveLength(acls.length);
  for (const acl of acls) expect(rules).toContainEqual(expect.objectContaining({ patternType: 'literal', permission: 'allow', ...acl }));

  const logIn = (username: string, password: string) => connect({ bootstrap: cluster.loginBootstrap, sasl: { username, password } });
  await using ada = await logIn('ada', passwords.ada);
  expect(await read(ada, 'orders')).toEqual(inLogOrder(contents.topics.orders.records));
  await using bob = await logIn('bob', passwords.bob);
  await expect(read(bob, 'orders')).rejects.toMatchObject({ code: 'TOPIC_AUTHORIZATION_FAILED' });
  await expect(logIn('eve', 'password of eve')).rejects.toMatchObject({ code: 'SASL_AUTHENTICATION_FAILED' });
}

/** The successor of the producer with the open transaction aborts it, and commits its own. */
export async function expectTransactions({ client, contents }: Opened): Promise<void> {
  const { records } = contents.topics.transfers;
  await using producer = client.producer({ transactionalId: contents.openTransaction });
  const both = [0, 1].map((partition) => ({ key: 'new', value: 'committed', partition }));
  records.push(...(await producer.transaction((tx) => send(tx, 'transfers', both))));
  await expect.poll(() => read(client, 'transfers')).toEqual(inLogOrder(records));
}

export async function expectSchemas({ client, contents }: Opened): Promise<void> {
  const { schemas } = client.admin;
  for (const { subject, version, id, schema } of contents.schemas) {
    const found = await schemas.get(subject, { version });
    expect(found.id).toBe(id);
    expect(JSON.parse(found.schema)).toEqual(JSON.parse(schema));
  }
  expect((await schemas.register('new-value', { schema: '"long"' })).id).toBe(contents.schemas.at(-1).id + 1);
  await using producer = client.producer();
  await producer.send('checked', { value: contents.topics.checked.records[0].value });
  await expect(producer.send('checked', { value: 'no schema' })).rejects.toMatchObject({ code: 'INVALID_RECORD' });
}

export async function expectJobs({ client, contents }: Opened): Promise<void> {
  const { queues } = client.admin;
  const isDue = ({ state, dueAt }: ListedJob) => state === 'waiting' || (state === 'delayed' && dueAt < OPENED_AT);
  const due = contents.jobs.filter(isDue);
  const delayed = contents.jobs.filter((job) => job.state === 'delayed' && !isDue(job));
  const dead = contents.jobs.filter(({ state }) => state === 'dead');
  await using producer = client.producer();
  if (contents.jobId !== undefined) await producer.send(QUEUE.topic, { value: 'a duplicate', jobId: contents.jobId });
  await producer.send(QUEUE.topic, { value: 'new' });

  await using queue = client.queue(QUEUE.topic, { group: QUEUE.group });
  const expectDeliveries = async (values: readonly string[]) => {
    const received: string[] = [];
    while (received.length < values.length) {
      for (const job of await queue.receive()) {
        received.push(textOf(job.value));
        await job.ack();
      }
    }
    expect(received.sort()).toEqual(values.toSorted());
  };
  await expectDeliveries([...due.map(({ value }) => value), 'new']);
  const listed = (state: string, jobs: readonly { record: { value: Uint8Array | null } }[]) =>
    jobs.map((job) => ({ ...job, state, value: textOf(job.record.value) }));
  // The broker chose the time of each retry, so the list has it only to within a few seconds.
  const timed = delayed.map((job) => (job.deliveries === 0 ? job : { ...job, dueAt: expect.closeTo(job.dueAt, -4) }));
  expect(listed('delayed', await queues.delayed(QUEUE))).toMatchObject(timed);
  expect(listed('dead', await queues.deadLetters(QUEUE))).toMatchObject(dead);
  expect(await queues.retryDeadLetters(QUEUE, 'all')).toBe(dead.length);
  await expectDeliveries(dead.map(({ value }) => value));
  expect(await queues.describe(QUEUE)).toMatchObject({ waiting: 0, inWork: 0, delayed: delayed.length, dead: 0, lost: 0 });
}

/** The schedule that is not paused sends the tick that it missed, once. */
export async function expectSchedules({ client, contents }: Opened): Promise<void> {
  const expected = contents.schedules.map((schedule) => ({ ...schedule, sent: schedule.isPaused ? 0 : 1 }));
  await expect.poll(() => client.admin.schedules.list()).toMatchObject(expected);
  expect(await read(client, 'ticks')).toMatchObject([{ value: 'report' }]);
}

/** The old backup can be restored, and a new one follows it. */
export async function expectBackup({ client, contents }: Opened): Promise<void> {
  const { id, orders } = contents.backup;
  await client.admin.restoreTopic('orders', { backup: id, as: 'orders-before' });
  expect(await read(client, 'orders-before')).toEqual(inLogOrder(contents.topics.orders.records.slice(0, orders)));
  expect(await client.admin.createBackup()).toMatchObject({ staleCount: 0 });
}

async function ownSettings({ admin }: Client, owner: 'cluster' | { topic: string }): Promise<Record<string, string>> {
  const { configs } = await admin.describeConfigs(owner);
  const own = configs.filter(({ source }) => source === (owner === 'cluster' ? 'cluster' : 'topic'));
  return Object.fromEntries(own.map(({ key, value }) => [key, value]));
}

/** Returns what compaction must keep: each key's last record, unless that deletes the key. */
function latestByKey(records: readonly ListedRecord[]): ListedRecord[] {
  const latest = new Map(records.map((record) => [record.key, record]));
  return inLogOrder([...latest.values()].filter(({ value }) => value !== null));
}

function byPartition(a: { topic: string; partition: number }, b: { topic: string; partition: number }): number {
  return a.topic.localeCompare(b.topic) || a.partition - b.partition;
}
