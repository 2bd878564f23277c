/** Fills a cluster through its own release's SDK, and lists what it has put in. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AclSpec, Client } from '../../../src/client/index.ts';
import { frame } from '../../../src/schema/framing.ts';
import { type ReleaseCluster, SINCE } from '../cluster.ts';
import type { Contents, ListedJob } from './contents.ts';
import { send, type Unsent } from './records.ts';

const CODECS = ['none', 'gzip', 'zstd', 'lz4', 'snappy'] as const;
export const QUEUE = { topic: 'jobs', group: 'chores' };
const MINUTE_MS = 60_000;

/** Waits for a minute at most. */
export async function waitFor(what: string, condition: () => Promise<unknown>): Promise<void> {
  const signal = AbortSignal.timeout(MINUTE_MS);
  while (!(await condition())) {
    assert.ok(!signal.aborted, `Timed out while waiting for ${what}.`);
    await sleep(300);
  }
}

export class Writer {
  readonly contents: Contents;
  readonly client: Client;
  readonly #level: number;
  /** Numbers the records, so that no two are equal. */
  #count = 0;

  constructor(cluster: ReleaseCluster, client: Client) {
    this.client = client;
    this.#level = cluster.level;
    this.contents = { clusterId: client.clusterId, settings: {}, topics: {}, groups: {} };
  }

  /** Writes what the brokers later put into their checkpoints. */
  async writeFirstPart(): Promise<void> {
    await this.#setBrokerSetting('log.cleaner.backoff.ms', '1000');
    await this.createTopic('orders', 2, { 'segment.bytes': '1024', 'retention.ms': '2592000000' });
    await this.createTopic('compressed', 1);
    await this.createTopic('profiles', 1, { 'cleanup.policy': 'compact', 'segment.bytes': '256', 'min.cleanable.dirty.ratio': '0.01' });
    await this.createTopic('trimmed', 1, { 'segment.bytes': '256' });
    await this.createTopic('deleted', 1);
    if (this.#level >= SINCE.access) await this.#addAccess();
    if (this.#level >= SINCE.transactions) await this.createTopic('transfers', 2);
    if (this.#level >= SINCE.queues) await this.#addQueue();
    if (this.#level >= SINCE.jobIds) await this.#addSchedules();
    await this.#writeRound('billing', ['id']);
    if (this.#level >= SINCE.store) await this.#useStore();
  }

  /** Changes each part again. A killed broker has these changes only in its logs. */
  async writeSecondPart(): Promise<void> {
    const { admin } = this.client;
    const { topics } = this.contents;
    await this.#setBrokerSetting('num.partitions', '2');
    await admin.deleteTopic('deleted');
    delete topics.deleted;
    await admin.alterTopicConfigs('orders', { set: { 'max.message.bytes': '500000' }, remove: [] });
    topics.orders.configs['max.message.bytes'] = '500000';
    // The first releases have it under the name `growTopic`.
    await (admin.createPartitions ?? admin.growTopic).call(admin, 'orders', 3);
    topics.orders.partitions = 3;
    await admin.deleteRecords([{ topic: 'trimmed', partition: 0, before: 3 }]);
    topics.trimmed.records.splice(0, 3);
    if (this.#level >= SINCE.access) await this.#changeAccess();
    await this.#writeRound('shipping', ['id', 'note']);
  }

  /** Writes what only two brokers get, if the third has been killed. */
  async writeLastPart(): Promise<void> {
    await this.send('orders', this.#records(3));
    if (this.#level < SINCE.transactions) return;
    this.contents.openTransaction = 'unfinished';
    const written = Promise.withResolvers<void>();
    const transaction = this.client.producer({ transactionalId: 'unfinished' }).transaction(async (tx) => {
      await send(tx, 'transfers', this.#records(2));
      written.resolve();
      await new Promise(() => {});
    });
    await Promise.race([written.promise, transaction]);
  }

  async createTopic(name: string, partitions: number, configs: Record<string, string> = {}): Promise<void> {
    await this.client.admin.createTopic({ name, partitions, replicas: 3, configs });
    this.contents.topics[name] = { partitions, configs, records: [] };
  }

  async send(topic: string, records: readonly Unsent[], compression: (typeof CODECS)[number] = 'none'): Promise<void> {
    await using producer = this.client.producer({ compression });
    this.contents.topics[topic].records.push(...(await send(producer, topic, records)));
  }

  async allow(principal: string, operation: string, resourceType: string, resourceName: string, more: object = {}): Promise<void> {
    const acl = { principal, operation, resourceType, resourceName, ...more } as AclSpec;
    await this.client.admin.acls.create(acl);
    this.contents.access?.acls.push(acl);
  }

  async #writeRound(group: string, fields: readonly string[]): Promise<void> {
    const { partitions } = this.contents.topics.orders;
    for (let batch = 0; batch < 5; batch++) {
      const orders = this.#records(4).map((record, at) => ({ ...record, partition: at % partitions }));
      await this.send('orders', orders);
      await this.send('trimmed', this.#records(1));
      await this.send('profiles', [{ key: `user-${batch % 2}`, value: `version ${++this.#count}` }]);
    }
    await this.send('orders', [{ key: null, value: 'Grüße ohne Schlüssel', partition: 0 }]);
    for (const value of ['erased', null]) await this.send('profiles', [{ key: `left-${group}`, value }]);
    for (const codec of CODECS) await this.send('compressed', this.#records(2, codec.repeat(20 / codec.length)), codec);
    await this.#commitOffsets(group);
    if (this.#level >= SINCE.transactions) await this.#transact(`${group}-transactions`);
    if (this.#level >= SINCE.schemas) await this.#registerSchema(fields);
    if (this.#level >= SINCE.queues) await this.#leaveJobs(group);
  }

  #records(count: number, text = 'order'): Unsent[] {
    return Array.from({ length: count }, () => ({ key: `k${++this.#count}`, value: `${text} ${this.#count}`, trace: `t${this.#count}` }));
  }

  async #setBrokerSetting(key: string, value: string): Promise<void> {
    await this.client.admin.alterBrokerConfigs(undefined, { set: { [key]: value } });
    this.contents.settings[key] = value;
  }

  /** A member handles all of `trimmed`, and an operator sets the group's place in `orders`. */
  async #commitOffsets(group: string): Promise<void> {
    const end = this.contents.topics.trimmed.records.at(-1).offset + 1;
    const member = this.client.subscribe('trimmed', { group, from: 'beginning' });
    for await (const record of member) {
      record.ack();
      if (record.offset + 1 === end) break;
    }
    await member.close();
    const orders = [0, 1].map((partition) => ({ topic: 'orders', partition, offset: end - partition }));
    await this.client.admin.groups.resetOffsets(group, orders);
    this.contents.groups[group] = [...orders, { topic: 'trimmed', partition: 0, offset: end }];
  }

  /** Commits one transaction and aborts the next. Both have records and a group's offset. */
  async #transact(group: string): Promise<void> {
    await using producer = this.client.producer({ transactionalId: group });
    const offsetsAt = (offset: number) => [{ topic: 'orders', partition: 0, offset }];
    await producer.transaction(async (tx) => {
      this.contents.topics.transfers.records.push(...(await send(tx, 'transfers', this.#records(4, 'committed'))));
      await tx.commitOffsets({ group, offsets: offsetsAt(2) });
    });
    this.contents.groups[group] = offsetsAt(2);
    const aborted = producer.transaction(async (tx) => {
      await send(tx, 'transfers', this.#records(4, 'aborted'));
      await tx.commitOffsets({ group, offsets: offsetsAt(4) });
      throw new Error('changed my mind');
    });
    await assert.rejects(aborted, /changed my mind/);
  }

  async #addAccess(): Promise<void> {
    const { users, quotas } = this.client.admin;
    const passwords = { worker: 'password of the worker', ada: 'password of ada', bob: 'first password of bob', eve: 'password of eve' };
    for (const [name, password] of Object.entries(passwords)) await users.set(name, password);
    const values = { producer_byte_rate: 5_000_000 };
    await quotas.alter({ user: 'bob' }, { set: values });
    this.contents.access = { passwords, acls: [], quotas: [{ user: 'bob', values }], userGroups: {} };
    await this.allow('User:ada', 'read', 'topic', 'orders');
    await this.allow('User:bob', 'read', 'topic', 'ord', { patternType: 'prefixed' });
    if (this.#level < SINCE.grants) return;
    await users.alterGroup('auditors', { add: ['bob'] });
    this.contents.access.userGroups.auditors = ['bob'];
    await this.allow('Group:auditors', 'read', 'topic', 'transfers');
  }

  async #changeAccess(): Promise<void> {
    const { users } = this.client.admin;
    const { passwords } = this.contents.access;
    passwords.bob = 'second password of bob';
    await users.set('bob', passwords.bob);
    await users.remove('eve');
    delete passwords.eve;
    await this.allow('User:bob', 'read', 'topic', 'orders', { permission: 'deny' });
  }

  /** Registers the next version of a subject, and sends a record with it to a topic that checks its records. */
  async #registerSchema(fields: readonly string[]): Promise<void> {
    const subject = 'checked-value';
    const schema = JSON.stringify({ type: 'record', name: 'Order', fields: fields.map((name) => ({ name, type: 'string', default: '' })) });
    const { id, version } = await this.client.admin.schemas.register(subject, { schema });
    this.contents.schemas ??= [];
    this.contents.schemas.push({ subject, version, id, schema });
    if (version === 1) await this.createTopic('checked', 1, { 'flotilla.schema.validation': 'payload' });
    const emptyTexts = new Uint8Array(fields.length);
    await this.send('checked', [{ key: null, value: new TextDecoder().decode(frame(id, emptyTexts)) }]);
  }

  async #addQueue(): Promise<void> {
    await this.client.admin.createTopic({ name: QUEUE.topic, partitions: 1, replicas: 3, configs: { 'segment.bytes': '256' } });
    this.contents.jobs = [];
  }

  /** Leaves a job in each state. Those that waited since the last call are done first. */
  async #leaveJobs(prefix: string): Promise<void> {
    const { topic, group } = QUEUE;
    await using producer = this.client.producer();
    const queue = this.client.queue(topic, { group, from: 'beginning' });
    const receive = async () => (await queue.receive({ maxRecords: 1, waitMs: 30_000 }))[0];
    const jobs: ListedJob[] = [];
    for (const job of this.contents.jobs) {
      if (job.state === 'waiting') assert.ok(await (await receive()).ack());
      jobs.push(job.state === 'waiting' ? { ...job, state: 'done', deliveries: 1 } : job);
    }
    const add = async (name: string, options: object = {}) => {
      const value = `${prefix} ${name}`;
      await producer.send(topic, { value, ...options });
      return value;
    };
    for (const [name, minutes] of Object.entries({ soon: 10, later: 600 })) {
      const dueAt = Date.now() + minutes * MINUTE_MS;
      jobs.push({ value: await add(name, { deliverAt: dueAt }), state: 'delayed', deliveries: 0, dueAt });
    }
    const retrying = await add('retrying');
    const delay = 120 * MINUTE_MS;
    assert.ok(await (await receive()).release({ delay }));
    jobs.push({ value: retrying, state: 'delayed', deliveries: 1, dueAt: Date.now() + delay });
    const reason = `rejected by ${prefix}`;
    jobs.push({ value: await add('dead'), state: 'dead', deliveries: 1, ...(this.#level >= SINCE.jobIds && { reason }) });
    assert.ok(await (await receive()).reject({ reason }));
    await queue.close();
    if (this.#level >= SINCE.jobIds) this.contents.jobId = `${prefix}-once`;
    jobs.push({ value: await add('waiting', { jobId: this.contents.jobId }), state: 'waiting', deliveries: 0 });
    this.contents.jobs = jobs;
  }

  /** Both schedules have one tick between the writing and the opening of the cluster. */
  async #addSchedules(): Promise<void> {
    const { admin } = this.client;
    await admin.createTopic({ name: 'ticks', partitions: 1, replicas: 3 });
    const timing = { cron: '15 13 * * *', timeZone: 'Europe/Berlin' };
    this.contents.schedules = [
      { name: 'paused', ...timing, isPaused: true },
      { name: 'report', ...timing, isPaused: false },
    ];
    for (const { name } of this.contents.schedules) await admin.schedules.set('ticks', name, { ...timing, value: name });
    await admin.schedules.pause('ticks', 'paused');
  }

  /** Moves a topic's older records to the store, and makes a backup. */
  async #useStore(): Promise<void> {
    const { admin } = this.client;
    await this.#setBrokerSetting('log.retention.check.interval.ms', '1000');
    await this.#setBrokerSetting('flotilla.backup.interval.ms', '3600000');
    await this.createTopic('tiered', 1, { 'remote.storage.enable': 'true', 'segment.bytes': '256', 'local.retention.ms': '1' });
    for (let batch = 0; batch < 6; batch++) await this.send('tiered', this.#records(2));
    await waitFor(
      'records to leave the disks',
      async () => (await admin.describeTopic('tiered')).partitions[0].tiers?.localStartOffset > 0,
    );
    const { id } = await admin.createBackup();
    this.contents.backup = { id, orders: this.contents.topics.orders.records.length };
  }
}
