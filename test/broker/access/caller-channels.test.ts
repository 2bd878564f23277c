/** The connections that a broker shares among its HTTP callers. */
import { expect, it } from 'vitest';
import type { BrokerId } from '../../../src/base/ids.ts';
import { CallerChannels, ON_BEHALF_HEADER, onBehalf } from '../../../src/broker/access/brokers/on-behalf.ts';
import type { Caller } from '../../../src/broker/access/caller.ts';
import { loadConfig } from '../../../src/broker/config/config.ts';
import { Logins } from '../../../src/gen/flotilla/v1/login_pb.ts';
import { emptyImage } from '../../../src/metadata/apply.ts';
import type { BrokerRegistration } from '../../../src/metadata/image.ts';
import type { RpcChannel } from '../../../src/rpc/types.ts';
import { call } from '../handlers.ts';
import { ManualEnvironment } from '../manual-environment.ts';

const alice: Caller = { principal: 'User:alice', byDelegationToken: false, host: '10.0.0.1', clientId: '', listener: 'A' };
const config = loadConfig({ set: ['node.id=1', 'listeners=A://127.0.0.1:0,B://127.0.0.1:0', 'inter.broker.listener.name=A'] });

function open() {
  // The address `y:1` is broker 2 on one listener, and broker 1 on the other.
  const brokers = new Map(
    [
      { A: 'x:1', B: 'y:1' },
      { A: 'y:1', B: 'z:1' },
    ].map((addresses, at) => {
      const brokerId = (at + 1) as BrokerId;
      const listeners = new Map(Object.entries(addresses));
      return [brokerId, { brokerId, listeners, peerAddress: `peer-${brokerId}:1`, fenced: false } as unknown as BrokerRegistration];
    }),
  );
  const streams: { readonly connection: RpcChannel; readonly header: string; fail(): void }[] = [];
  const connect = (address: string): RpcChannel => {
    const connection: RpcChannel = {
      address,
      unary: () => expect.unreachable(),
      stream(_method, receiver, { headers }) {
        streams.push({ connection, header: headers?.[ON_BEHALF_HEADER] ?? '', fail: () => receiver.closed(new Error('reset')) });
        return { send: () => true, end() {}, cancel: () => receiver.closed(undefined) };
      },
      close() {},
    };
    return connection;
  };
  const channels = new CallerChannels({
    config,
    metadata: { image: { ...emptyImage, brokers } },
    connect,
    environment: new ManualEnvironment(),
  });
  const streamOn = (channel: RpcChannel) => channel.stream(Logins.method.renew, { message() {}, closed() {}, drained() {} }, {});
  return { channels, streams, streamOn };
}

it('callers that share a connection each arrive as themselves', () => {
  const { channels, streams, streamOn } = open();
  const others = [{}, { principal: 'User:bob' }, { host: '10.0.0.2' }, { listener: 'B' }, { byDelegationToken: true }];
  const callers = others.map((other) => ({ ...alice, ...other }));
  for (const route of callers.map((caller) => channels.of(caller))) streamOn(route.connect(route.bootstrap));
  expect(new Set(streams.map(({ connection }) => connection)).size).toBe(1);
  expect(streams.map(({ header }) => onBehalf(call, header, config.security.listeners))).toMatchObject(
    callers.map(({ principal, byDelegationToken, host, listener }) => ({
      login: { principal, byDelegationToken },
      peer: `${host}:0`,
      listener,
    })),
  );
});

it("an address means the broker that has it on the caller's listener", () => {
  const { channels, streams, streamOn } = open();
  const routes = ['A', 'B'].map((listener) => channels.of({ ...alice, listener }));
  for (const { connect } of routes) streamOn(connect('y:1'));
  expect(routes.map(({ bootstrap }) => bootstrap)).toEqual(['x:1', 'y:1']);
  expect(streams.map(({ connection }) => connection.address)).toEqual(['peer-2:1', 'peer-1:1']);
});

it('a connection has room for 500 streams again after they have failed, or their client has closed', () => {
  const { channels, streams, streamOn } = open();
  const connections = new Set<RpcChannel>();
  for (const isFailing of [true, false, true]) {
    const channel = channels.of(alice).connect('x:1');
    for (let n = 0; n < 501; n++) streamOn(channel);
    const byConnection = Map.groupBy(streams, ({ connection }) => connection);
    for (const connection of byConnection.keys()) connections.add(connection);
    expect([connections.size, Array.from(byConnection.values(), ({ length }) => length)]).toEqual([2, [500, 1]]);
    for (const { fail } of streams.splice(0)) if (isFailing) fail();
    channel.close();
  }
});
