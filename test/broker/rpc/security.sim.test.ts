import { create, type DescMessage, type DescMethodUnary, type MessageInitShape, type MessageShape } from '@bufbuild/protobuf';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Logger, silentLogger } from '../../../src/base/environment.ts';
import { ErrorCodes } from '../../../src/base/errors.ts';
import { Security } from '../../../src/gen/flotilla/v1/security_pb.ts';
import { METADATA_INDEX_HEADER } from '../../../src/rpc/types.ts';
import { formatCredential } from '../../../src/security/credential.ts';
import { acl, credential } from '../../metadata/security-examples.ts';
import { SimWorld } from '../sim-world.ts';

const { method } = Security;
const lines: string[] = [];
const keep = (event: string, fields = {}) =>
  void lines.push(`${event} ${JSON.stringify(fields, (_, value) => (typeof value === 'bigint' ? 0 : value))}`);
const log: Logger = { ...silentLogger, info: keep, warn: keep, error: keep, child: () => log };
let world: SimWorld;

beforeAll(async () => {
  const users = ['admin', 'second'].map((name) => `${name}=${formatCredential(credential())}`);
  world = await SimWorld.start({ log, settings: { 'flotilla.initial.users': users.join() } });
});
afterAll(() => world[Symbol.asyncDispose]());

async function ask<I extends DescMessage, O extends DescMessage>(
  brokerId: number,
  of: DescMethodUnary<I, O>,
  request: MessageInitShape<I>,
  headers: Record<string, string> = {},
): Promise<MessageShape<O>> {
  const channel = world.connect(`broker-${brokerId}:9000`);
  const answer = channel.unary(of, create(of.input, request) as never, { timeoutMs: 40_000, headers });
  return (await world.settle(answer.finally(() => channel.close()))) as MessageShape<O>;
}

const password = (mechanism: string, length: number) => ({
  mechanism,
  iterations: 8192,
  salt: Uint8Array.of(1),
  saltedPassword: new Uint8Array(length),
});
const users = async (brokerId: number) =>
  (await ask(brokerId, method.listUsers, {})).users.map(({ name, mechanisms }) =>
    [name, ...mechanisms.map((each) => `${each.mechanism}/${each.iterations}`)].join(' '),
  );

test('every broker has the initial users once it is ready', async () => {
  for (const id of [1, 2, 3]) expect(await users(id)).toEqual(['admin SCRAM-SHA-256/4096', 'second SCRAM-SHA-256/4096']);
});

test('one bad item fails the request', async () => {
  const good = { name: 'carol', passwords: [password('SCRAM-SHA-256', 32)] };
  for (const [bad, code] of [
    [{ name: 'nobody' }, 'RESOURCE_NOT_FOUND'],
    [good, 'DUPLICATE_RESOURCE'],
    [{ name: 'dave', passwords: [password('SCRAM-SHA-512', 32)] }, 'UNACCEPTABLE_CREDENTIAL'],
    [{ name: 'dave', passwords: [password('PLAIN', 32)] }, 'UNSUPPORTED_SASL_MECHANISM'],
  ] as const) {
    const { error } = await ask(1, method.alterUsers, {
      changes: [good, { name: bad.name, passwords: 'passwords' in bad ? [...bad.passwords] : [] }],
    });
    expect(error?.code).toBe(ErrorCodes[code].code);
  }
  expect(await users(1)).toHaveLength(2);
});

test('ACLs can be managed through any broker without an authorizer, and each deleted ACL is returned once', async () => {
  for (const id of [1, 2, 3]) {
    const made = await ask(id, method.createAcls, { acls: [acl({ resourceName: `topic-${id}` })] });
    expect((await ask(id, method.listAcls, {})).acls).toHaveLength(id);
    const known = { [METADATA_INDEX_HEADER]: `${made.metadataIndex}` };
    expect((await ask((id % 3) + 1, method.listAcls, { filter: { operation: 'READ' } }, known)).acls).toHaveLength(id);
  }
  const question = { principal: 'User:bob', operation: 'write', resourceType: 'topic', resourceName: 'topic-1' };
  expect(await ask(1, method.checkAccess, question)).toMatchObject({ allowed: true, reason: 'no-authorizer' });
  expect((await ask(1, method.checkAccess, { ...question, principal: 'bob' })).error?.message).toMatch(/User:NAME/);
  expect((await ask(1, method.deleteAcls, { filters: [{ operation: 'raed' }] })).error?.message).toMatch(/'raed' is not a valid operation/);
  const { deleted } = await ask(2, method.deleteAcls, {
    filters: [{ resourceName: 'topic-1' }, { resourceName: 'topic-1', patternType: 'match' }],
  });
  expect(deleted).toMatchObject([acl({ resourceName: 'topic-1' })]);
});

test('quotas distinguish a name from the default, and normalise IP addresses', async () => {
  const both = { user: { name: 'alice' }, clientId: {} };
  const changes = [
    { entity: both, set: { producer_byte_rate: 5, request_percentage: 0.5 } },
    { entity: { ip: { name: '::ffff:10.0.0.7' } }, set: { connection_creation_rate: 9 } },
  ];
  await ask(1, method.alterQuotas, { changes });
  await ask(2, method.alterQuotas, { changes: [{ entity: both, remove: ['producer_byte_rate', 'consumer_byte_rate'] }] });
  const { quotas } = await ask(2, method.listQuotas, {});
  expect(JSON.parse(JSON.stringify(quotas, (key, value) => (key === '$typeName' ? undefined : value)))).toEqual([
    { entity: { ip: { name: '10.0.0.7' } }, values: { connection_creation_rate: 9 } },
    { entity: both, values: { request_percentage: 0.5 } },
  ]);
  expect((await ask(1, method.alterQuotas, { changes: [{ entity: both, remove: ['rate'] }] })).error?.message).toMatch(
    /'rate' is not a quota/,
  );
});

test('a restart keeps all changes, and restores neither a removed initial user nor an initial password', async () => {
  await ask(3, method.alterUsers, { changes: [{ name: 'second' }, { name: 'admin', passwords: [password('SCRAM-SHA-512', 64)] }] });
  await world.restartAll();
  await world.settle(Promise.all(world.cluster.machines.map(({ operations }) => operations)));
  for (const id of [1, 2, 3]) expect(await users(id)).toEqual(['admin SCRAM-SHA-512/8192']);
  expect((await ask(1, method.listAcls, {})).acls).toHaveLength(2);
  world.assertAllUp();
});

test('no log line contains a salt or a key', () => {
  expect(lines.join('\n')).toMatch(/operation\.decided.*changeSecurity/);
  expect(lines.join('\n')).not.toMatch(/salt|storedKey|serverKey/i);
});
