/** Whose call gets which treatment from the connection limits. The connection is a mock. */
import type { DescMethod } from '@bufbuild/protobuf';
import { expect, test, vi } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { ON_BEHALF_HEADER } from '../../../src/broker/access/brokers/on-behalf.ts';
import { withConnectionLimits } from '../../../src/broker/rpc/connection-gate.ts';
import { Admin } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { Controller } from '../../../src/gen/flotilla/v1/controller_pb.ts';
import { Data } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { Raft } from '../../../src/gen/flotilla/v1/raft_pb.ts';
import { type CallContext, ROLE_HEADER } from '../../../src/rpc/types.ts';
import { BROKER } from '../../../src/security/principal.ts';

const options = {
  trustsNetwork: (listener: string) => listener === 'OPEN',
  authorizer: () => ({ allows: ({ principal }: { principal: string }) => principal === 'User:admin' }),
};
const loginOf = (principal: string) => ({ login: { principal, byDelegationToken: false } });
const claiming = (role: string) => ({ headers: { [ROLE_HEADER]: role } });

function rig(method: DescMethod, given: Partial<CallContext> = {}) {
  const events: unknown[] = [];
  const admit = (kind: string) => (): Error | undefined => void events.push(kind);
  const connection = {
    clientId: '',
    delay: undefined as Promise<void> | undefined,
    admitClient: admit('client'),
    admitBroker: admit('broker'),
    admitAdministrator: admit('administrator'),
  };
  const context = { listener: 'SECURE', headers: {}, peer: '10.0.0.1:1', signal: new AbortController().signal, connection, ...given };
  const receiver = { message: (message: unknown) => void events.push(message), closed: () => void events.push('closed'), drained() {} };
  const service = withConnectionLimits(
    { unary: new Map([['', { method, handle: async () => 'answer' }]]), streams: new Map([['', { method, open: () => receiver }]]) },
    options,
  );
  const responder = { send: () => true, end() {}, cancel: vi.fn(), pause: vi.fn(), resume: vi.fn() };
  const call = () => service.unary.get('')!.handle({} as never, context);
  return { events, connection, responder, call, open: () => service.streams.get('')!.open(responder, context) };
}

test.each<[string, DescMethod, Partial<CallContext>, string[]]>([
  ['a client', Admin.method.metadata, {}, ['client']],
  ['a lane', Raft.method.exchange, {}, ['broker']],
  ['a heartbeat', Controller.method.brokerHeartbeat, {}, ['broker']],
  ['an authenticated broker', Admin.method.createTopic, loginOf(BROKER), ['broker']],
  ['a broker on behalf of a caller', Data.method.fetch, { headers: { [ON_BEHALF_HEADER]: '[]' } }, ['broker']],
  ['a broker without security', Admin.method.createTopic, { ...claiming('broker'), listener: 'OPEN' }, ['broker']],
  ['a user who claims to be a broker', Admin.method.createTopic, { ...claiming('broker'), ...loginOf('User:admin') }, ['client']],
  ['an administrator', Admin.method.metadata, { ...claiming('administrator'), ...loginOf('User:admin') }, ['administrator']],
  ["an administrator's producer", Data.method.produce, { ...claiming('administrator'), ...loginOf('User:admin') }, ['client']],
  ["an application with an administrator's rights", Admin.method.metadata, loginOf('User:admin'), ['client']],
  ['a user who claims to be an administrator', Admin.method.metadata, { ...claiming('administrator'), ...loginOf('User:bob') }, ['client']],
  ['a check of health', Admin.method.health, {}, []],
])('%s is admitted as what it is', async (_, method, context, expected) => {
  const { events, call, open } = rig(method, context);
  if (method.methodKind === 'unary') expect(await call()).toBe('answer');
  else open();
  expect(events).toEqual(expected);
});

test.each([false, true])("a delayed client's call and stream wait, and are then served or refused (%s)", async (isRefused) => {
  const { events, connection, responder, call, open } = rig(Data.method.produce);
  const refusal = new FlotillaError('BROKER_NOT_AVAILABLE', 'The listener is full.');
  const delay = Promise.withResolvers<void>();
  connection.delay = delay.promise;
  const answer = call().catch((error: unknown) => error);
  const stream = open();
  stream.message('first' as never);
  stream.closed(undefined);
  await new Promise(setImmediate);
  expect([events, responder.pause.mock.calls.length]).toEqual([[], 1]);
  connection.delay = undefined;
  if (isRefused) connection.admitClient = () => refusal;
  delay.resolve();
  expect(await answer).toBe(isRefused ? refusal : 'answer');
  expect(events).toEqual(isRefused ? [] : ['client', 'client', 'first', 'closed']);
  expect(responder.cancel.mock.calls).toEqual(isRefused ? [[refusal]] : []);
});
