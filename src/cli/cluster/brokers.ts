/** The brokers of a cluster, as commands show them. */
import type { BrokerInfo } from '../../client/index.ts';

export function brokerJson<Broker extends BrokerInfo>({ brokerId: id, ...broker }: Broker) {
  return { id, ...broker };
}

/** The column MACHINE of a table, to be spread into its rows. It is left out where no broker has a machine. */
export function machineColumn(brokers: readonly Pick<BrokerInfo, 'machine'>[]) {
  const isShown = brokers.some(({ machine }) => machine !== undefined);
  return { heading: isShown ? ['MACHINE'] : [], cell: (machine: string | undefined) => (isShown ? [machine ?? '-'] : []) };
}
