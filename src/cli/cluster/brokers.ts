/** The brokers of a cluster, as commands show them. */
import type { BrokerInfo } from '../../client/index.ts';

export function brokerJson<Broker extends BrokerInfo>({ brokerId: id, ...broker }: Broker) {
  return { id, ...broker };
}
