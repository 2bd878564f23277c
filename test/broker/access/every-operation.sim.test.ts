/** Sends every client request with exactly the rights that it needs, and then with each of those rights missing. */

import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { type ErrorCode, FlotillaError } from '../../../src/base/errors.ts';
import { type TopicId, topicIdToBytes } from '../../../src/base/ids.ts';
import { type Action, actions } from '../../../src/broker/access/authorization/actions.ts';
import { BrokerAuthorizer } from '../../../src/broker/access/authorization/broker-authorizer.ts';
import { Dispatcher, isBetweenBrokers } from '../../../src/broker/rpc/dispatcher.ts';
import { featureServices } from '../../../src/features/catalog.ts';
import { Logins } from '../../../src/gen/flotilla/v1/login_pb.ts';
import { Queues } from '../../../src/gen/flotilla/v1/queue_pb.ts';
import { apis } from '../../../src/kafka/apis.ts';
import { type AuthorizationCase, exceptions, cases as otherCases, type Subject } from './authorization-cases.ts';
import { GuardedCluster, textOfResponse } from './guarded-cluster.ts';
import { linkCases } from './link-cases.ts';
import { queueCases } from './queue-cases.ts';
import { restoreCases } from './restore-cases.ts';
import { scheduleCases } from './schedule-cases.ts';

const cases = [...otherCases, ...queueCases, ...scheduleCases, ...restoreCases, ...linkCases];

let cluster: GuardedCluster;
beforeAll(async () => {
  cluster = await GuardedCluster.open();
  await cluster.commit('hidden-group', await cluster.topic('hidden-topic'));
});
afterAll(() => cluster[Symbol.asyncDispose]());

const refusals: Readonly<Record<string, ErrorCode>> = {
  topic: 'TOPIC_AUTHORIZATION_FAILED',
  group: 'GROUP_AUTHORIZATION_FAILED',
  'transactional-id': 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
  cluster: 'CLUSTER_AUTHORIZATION_FAILED',
  user: 'DELEGATION_TOKEN_AUTHORIZATION_FAILED',
};

/** Returns all error codes anywhere in a response. */
function codesOf(answer: unknown): readonly ErrorCode[] {
  const numbers = Array.from(textOfResponse(answer).matchAll(/"(?:errorCode|partitionErrorCode|code)":(-?[1-9]\d*)/g), ([, number]) =>
    Number(number),
  );
  return [...new Set(numbers)].map((number) => FlotillaError.fromNumber(number, '').code);
}

/** Returns the ends of the metadata log, the group logs and the topic logs. */
function ends(): string {
  const { metadata, partitions } = cluster.served.broker;
  return JSON.stringify([metadata.image.index, Array.from(partitions.all(), ({ replica }) => replica.describe().lastIndex)]);
}

function absent(number: number): Subject {
  const topicId = String(number + 100).padStart(32, 'a') as TopicId;
  const name = `absent-${number}`;
  return { name, topicId, bytes: topicIdToBytes(topicId), groupId: name, transactionalId: name, producerId: 0 };
}

async function subjectOf({ creates, needs, isQueue }: AuthorizationCase, number: number): Promise<Subject> {
  if (creates) return absent(number);
  const topic = await cluster.topic(needs.includes('alter topic') ? `growing-${number}` : 'orders');
  const groupId = `billing-${number}.`;
  if (isQueue) {
    await cluster.grant(`read group ${groupId}`, `read topic ${topic.name}`);
    await cluster.call(Queues.method.resetQueue, { groupId, topic: topic.name, partitions: [{ partition: 0, offsets: [0] }] });
  } else if (needs.some((right) => right.endsWith('group')) || cases[number]?.lists === 'groupId') await cluster.commit(groupId, topic);
  const transactionalId = `payments-${number}.`;
  const producerId = needs.some((right) => right.endsWith('transactional-id')) ? await cluster.initProducer(transactionalId) : 0;
  return { ...topic, groupId, transactionalId, producerId };
}

function grant(needs: readonly string[], { name, groupId, transactionalId }: Subject): Promise<void> {
  const names: Readonly<Record<string, string>> = { topic: name, group: groupId, 'transactional-id': transactionalId, user: 'User:carol' };
  return cluster.grant(...needs.map((right) => `${right} ${names[right.split(' ')[1] ?? ''] ?? ''}`.trim()));
}

async function expectRefused(one: AuthorizationCase, subject: Subject, missing: string, number: number): Promise<void> {
  const type = missing.split(' ')[1] ?? '';
  await grant(
    one.needs.filter((right) => right !== missing),
    subject,
  );
  const before = ends();
  const answer = await one.ask(cluster, subject);
  const text = textOfResponse(answer);
  expect(codesOf(answer), text).toEqual(one.lists === undefined ? [refusals[type]] : []);
  expect(ends()).toBe(before);
  expect(text).not.toMatch(/hidden-|a note|86400123/);
  if (one.byId || one.lists) expect(text).not.toContain(subject[one.lists ?? 'name']);
  if (one.lists || one.creates || (type !== 'group' && (type !== 'topic' || one.byId))) return;
  // The response is exactly the same if the resource does not exist.
  const field = type === 'topic' ? 'name' : 'groupId';
  const other = absent(number)[field];
  const ofAbsent = await one.ask(cluster, { ...subject, [field]: other });
  expect(textOfResponse(ofAbsent).replaceAll(other, subject[field])).toBe(text);
}

it.each(cases.map((one, number) => ({ ...one, number })))('$protocol $api needs $needs', async ({ number, ...one }) => {
  const subject = await subjectOf(one, number);
  for (const missing of one.needs) await expectRefused(one, subject, missing, number);
  await grant(one.needs, subject);
  const spies = (['require', 'refusal', 'check', 'allows'] as const).map((method) => vi.spyOn(BrokerAuthorizer.prototype, method));
  const answer = await one.ask(cluster, subject);
  const asked = spies.flatMap((spy) => spy.mock.calls.map(([, action]) => action as Action));
  for (const spy of spies) spy.mockRestore();
  const text = textOfResponse(answer);
  expect(codesOf(answer), text).toEqual(one.gets === undefined ? [] : [one.gets]);
  expect(text).not.toContain('hidden-topic');
  if (one.lists !== undefined) expect(text).toContain(subject[one.lists]);
  const rows = asked.map((action) => actions[action]).filter((row) => row[one.protocol]?.includes(one.api));
  const told = rows.flatMap(({ operation, resourceType, orOnCluster }) => [`${operation} ${resourceType}`, `${orOnCluster} cluster`]);
  expect(told, 'the rows that were asked, and that name this API').toEqual(expect.arrayContaining([...one.needs]));
});

it('every API and method has a test case or a listed exception, and the table of actions names no others', () => {
  const { unary, streams } = new Dispatcher({ monotonicMs: () => 0 }, featureServices);
  const methods = [...[...unary.values(), ...streams.values()].map(({ method }) => method), ...Logins.methods];
  const forClients = methods.filter((method) => !isBetweenBrokers(method));
  const served = new Set([...Array.from(apis.values(), ({ name }) => `kafka ${name}`), ...forClients.map(({ name }) => `grpc ${name}`)]);
  expect(new Set([...cases.map(({ protocol, api }) => `${protocol} ${api}`), ...Object.keys(exceptions)])).toEqual(served);
  const named = Object.values(actions).flatMap(({ kafka = [], grpc = [] }) => [
    ...kafka.map((name) => `kafka ${name}`),
    ...grpc.map((name) => `grpc ${name}`),
  ]);
  expect(named.filter((name) => !served.has(name))).toEqual([]);
});
