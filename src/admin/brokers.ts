import { FlotillaError } from '../base/errors.ts';
import type { BrokerInfo } from '../client/index.ts';

/** Sorts brokers by id. The cluster lists them in the order in which they first registered. */
export function byId(brokers: readonly BrokerInfo[]): BrokerInfo[] {
  return [...brokers].sort((a, b) => a.brokerId - b.brokerId);
}

export function unknownBroker(id: number, brokers: readonly BrokerInfo[]): FlotillaError {
  const known = byId(brokers).map(({ brokerId }) => brokerId);
  return new FlotillaError('BROKER_ID_NOT_REGISTERED', `There is no broker ${id}. The brokers are ${known.join(', ')}.`);
}
