import { expect, it } from 'vitest';
import type { BrokerId } from '../../../src/base/ids.ts';
import { knownBrokers } from '../../../src/broker/operations/cluster/cluster.ts';
import type { BrokerRegistration } from '../../../src/metadata/image.ts';

it('a client gets the addresses for its own listener, and the peer address of controller-only nodes', () => {
  const registered = (id: number, listener: string, roles: BrokerRegistration['roles']) => {
    const brokerId = id as BrokerId;
    const listeners = new Map([[listener, `${listener}-${id}:1`]]);
    const registration = { brokerId, listeners, peerAddress: `peer-${id}:1`, roles, state: 'active', fenced: false };
    return [brokerId, registration as Partial<BrokerRegistration> as BrokerRegistration] as const;
  };
  const brokers = new Map([
    registered(1, 'CLIENT', { broker: true, controller: true }),
    registered(2, 'OTHER', { broker: true, controller: false }),
    registered(3, 'CONTROLLER', { broker: false, controller: true }),
  ]);
  const addresses = knownBrokers({ brokers }, 'CLIENT').map(({ address }) => address);
  expect(addresses).toEqual(['CLIENT-1:1', '', 'peer-3:1']);
});
