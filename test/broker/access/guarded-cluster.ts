/** Simulated brokers with an authorizer. Bob is a super user, and Alice has the rights that a test gives her. */

import { create, type DescMethod, type MessageInitShape, type MessageShape } from '@bufbuild/protobuf';
import { type TopicId, topicIdToBytes } from '../../../src/base/ids.ts';
import type { Call } from '../../../src/broker/operations/call.ts';
import { createAcls, deleteAcls } from '../../../src/broker/operations/security/acls.ts';
import { createTopic } from '../../../src/broker/operations/topics/topics.ts';
import { partitionKey } from '../../../src/coordinator/group/state/partition-key.ts';
import type { ServedOperations } from '../../../src/features/operations.ts';
import { saslAuthenticate } from '../../../src/kafka/api/sasl-authenticate.ts';
import { saslHandshake } from '../../../src/kafka/api/sasl-handshake.ts';
import { applyRecords } from '../../../src/metadata/apply.ts';
import type { MetadataRecord } from '../../../src/metadata/records.ts';
import type { MetadataStore } from '../../../src/metadata/view.ts';
import type { RpcChannel } from '../../../src/rpc/types.ts';
import { type Acl, CLUSTER_NAME } from '../../../src/security/acl.ts';
import { KafkaCaller } from '../../kafka/caller.ts';
import { ALICE, basic, CLOSED, ClosedCluster, type Settings } from './closed-cluster.ts';

export const BOB = { username: 'bob', password: 'builder', allowPlaintext: true };

export const asBob: Call = {
  caller: { principal: 'User:bob', host: '10.0.0.2', clientId: '', listener: 'CLIENT' },
  signal: undefined,
  timeoutMs: 0,
  forwarded: false,
};

const GUARDED: Settings = {
  ...CLOSED,
  'authorizer.class.name': 'StandardAuthorizer',
  'super.users': 'User:bob',
  'delegation.token.secret.key': 'the key of the tokens',
  'auto.create.topics.enable': 'true',
  'group.initial.rebalance.delay.ms': 0,
  'transaction.state.log.num.partitions': 1,
};

/** Parses an ACL for Alice, such as `read topic orders`, `describe cluster` or `deny write topic ord*` (prefixed). */
export function aclOf(text: string): Acl {
  const [operation, resourceType, name = CLUSTER_NAME] = text.replace(/^deny /, '').split(' ');
  const isPrefix = /.\*$/.test(name);
  return {
    principal: 'User:alice',
    host: '*',
    operation,
    resourceType,
    permission: text.startsWith('deny ') ? 'deny' : 'allow',
    resourceName: isPrefix ? name.slice(0, -1) : name,
    patternType: isPrefix ? 'prefixed' : 'literal',
  } as Acl;
}

/** Converts a response, including its bigints and bytes, to searchable text. */
export function textOfResponse(answer: unknown): string {
  return JSON.stringify(answer, function (this: Record<string, unknown>, key, value) {
    if (this[key] instanceof Uint8Array) return Buffer.from(this[key]).toString('latin1');
    return typeof value === 'bigint' ? String(value) : value;
  });
}

export class GuardedCluster extends ClosedCluster {
  /** The operations of broker 1. */
  served!: ServedOperations;
  /** Alice's connection to broker 1. */
  kafka!: KafkaCaller;
  #channel!: RpcChannel;

  static async open(brokers = 1, settings: Settings = {}): Promise<GuardedCluster> {
    const guarded = await new GuardedCluster(brokers, () => ({ ...GUARDED, ...settings })).start();
    guarded.served = await guarded.settle(guarded.cluster.machine(1).operations as Promise<ServedOperations>);
    guarded.kafka = await guarded.logIn();
    guarded.#channel = guarded.channel(1);
    return guarded;
  }

  async logIn({ username, password } = ALICE, brokerId = 1): Promise<KafkaCaller> {
    const kafka = await KafkaCaller.connect(this, brokerId);
    await kafka.ask(saslHandshake, 1, { mechanism: 'PLAIN' });
    await kafka.ask(saslAuthenticate, 2, { authBytes: Buffer.from(`\0${username}\0${password}`) });
    return kafka;
  }

  /** Gives Alice exactly these rights. She never loses a right in between if she has it before and after. */
  async grant(...rights: readonly string[]): Promise<void> {
    const wanted = rights.map(aclOf);
    const isWanted = (acl: Acl) => wanted.some((each) => Object.entries(each).every(([key, value]) => acl[key as keyof Acl] === value));
    const others = [...this.served.broker.metadata.image.security.acls.values()].filter((acl) => !isWanted(acl));
    if (wanted.length > 0) await this.settle(createAcls(this.served, asBob, { items: wanted, allOrNothing: true, prepare: true }));
    if (others.length > 0) await this.settle(deleteAcls(this.served, asBob, { items: others, allOrNothing: true }));
  }

  /** Changes only broker 1's copy of the metadata, for what no broker of this release stores. */
  storeAsBefore(...records: readonly MetadataRecord[]): void {
    const store = this.served.broker.metadata as MetadataStore;
    Object.assign(store.image, applyRecords(store.image, store.image.index, records).image);
  }

  /** Returns the topic with this name, and creates it if needed. */
  async topic(name: string, partitions = 1) {
    const { metadata } = this.served.broker;
    const configs = new Map([['retention.ms', '86400123']]);
    if (!metadata.image.topicIds.has(name))
      await this.settle(createTopic(this.served, asBob, { name, partitions, replicas: 0, configs, validateOnly: false }));
    const topicId = metadata.image.topicIds.get(name) as TopicId;
    return { name, topicId, bytes: topicIdToBytes(topicId) };
  }

  /** Creates the group by committing offset 0 for the first partition of each topic. */
  async commit(groupId: string, ...topics: readonly { readonly topicId: TopicId }[]): Promise<void> {
    const offset = { offset: 0n, leaderEpoch: -1, metadata: 'a note', acknowledged: [], rewind: true };
    const offsets = topics.map(({ topicId }) => ({ ...offset, key: partitionKey(topicId, 0) }));
    await this.settle(this.served.groups.findCoordinator(groupId, asBob));
    await this.cluster.time.run(10);
    await this.settle(this.served.groups.resetOffsets({ groupId, offsets, evict: false }, asBob));
  }

  /** Creates the transactional id, and resolves with its producer id. */
  async initProducer(transactionalId: string): Promise<number> {
    await this.settle(this.served.transactions.findCoordinator(transactionalId, asBob));
    await this.cluster.time.run(10);
    return (await this.settle(this.served.transactions.initProducer({ transactionalId, timeoutMs: 900_000 }, asBob))).producerId;
  }

  /** Sends one message, and keeps the stream open. If the stream fails, its error is the last response. */
  stream<M extends DescMethod>(method: M, request: MessageInitShape<M['input']>, { username, password } = ALICE) {
    const answers: MessageShape<M['output']>[] = [];
    const closed = (error: unknown) => {
      if (error !== undefined) answers.push({ error: { code: (error as { number?: number }).number, message: String(error) } } as never);
    };
    const receiver = { message: (answer: unknown) => void answers.push(answer as never), closed, drained() {} };
    const stream = this.#channel.stream(method as DescMethod, receiver, { headers: basic(username, password) });
    const send = (more: MessageInitShape<M['input']>) => stream.send(create<M['input']>(method.input, more));
    send(request);
    return { answers, send, cancel: () => stream.cancel() };
  }

  /** Resolves with the first response. */
  async call<M extends DescMethod>(method: M, request: MessageInitShape<M['input']>, user = ALICE): Promise<MessageShape<M['output']>> {
    if (method.methodKind === 'unary') {
      const headers = basic(user.username, user.password);
      return this.settle(this.#channel.unary(method, create<M['input']>(method.input, request), { headers, timeoutMs: 30_000 }));
    }
    const { answers, cancel } = this.stream(method, request, user);
    await this.until(() => answers.length > 0);
    cancel();
    return answers[0] as MessageShape<M['output']>;
  }

  async until(holds: () => boolean, withinMs = 10_000): Promise<void> {
    if (!(await this.cluster.time.runUntil(holds, withinMs))) throw new Error(`not within ${withinMs} ms: ${holds}`);
  }
}
