import { hostOf } from '../../../src/testing/world/cluster.ts';
import { type Fault, victimOf } from './fault.ts';
import { bothWays } from './network.ts';

/** An outage lasts longer than other faults, so that the rack's replicas are often replaced during it. */
const OUTAGE_FACTOR = 3;

/** Only worlds whose brokers share racks have this fault. */
export const rackOutage: Fault = {
  name: 'rackOutage',
  about: 'all brokers of a rack are cut off from the other brokers and from the clients',
  inflict: (occurrence) => {
    const { cluster, clients, ms, bite, until } = occurrence;
    const rack = cluster.rackOf(victimOf(occurrence).id);
    const ids = cluster.machines.map(({ id }) => id);
    const outside = [...ids.filter((id) => cluster.rackOf(id) !== rack).map(hostOf), ...clients];
    const directions = ids.filter((id) => cluster.rackOf(id) === rack).flatMap((id) => bothWays(hostOf(id), outside));
    until(cluster.network.impose(directions, { blocked: true, onDelay: bite }), OUTAGE_FACTOR * ms);
  },
};
