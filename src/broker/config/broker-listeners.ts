/** Which listeners are for brokers, and which for clients alone. */
import type { BrokerId } from '../../base/ids.ts';
import type { Endpoint, QuorumVoter } from './listeners.ts';

/** That part of a broker's configuration. */
export interface ListenerSettings {
  readonly nodeId: BrokerId;
  readonly listeners: readonly Endpoint[];
  readonly advertisedListeners: readonly Endpoint[];
  readonly interBrokerListener: string;
  readonly controllerListeners: readonly string[];
  readonly voters: readonly QuorumVoter[];
  readonly bootstrapServers: readonly string[];
}

/**
 * Names of the listeners that serve other brokers: the one that they are told, those for controllers, and whichever the configuration names when it says
 * where the cluster's brokers are. It may name them by ports alone that are the same on each machine, or by ports that somebody maps: then it may mean any listener.
 */
export function listenersForBrokers(config: ListenerSettings): ReadonlySet<string> {
  const { nodeId, listeners, advertisedListeners, interBrokerListener, controllerListeners, voters, bootstrapServers } = config;
  const withPort = (address: string) => {
    const port = Number(address.slice(address.lastIndexOf(':') + 1));
    // 0 is whichever was free, and so nobody else's to name.
    return [...listeners, ...advertisedListeners].filter((endpoint) => port !== 0 && endpoint.port === port).map(({ name }) => name);
  };
  const own = voters.find(({ brokerId }) => brokerId === nodeId);
  const isMapped = own !== undefined && !own.address.endsWith(':0') && withPort(own.address).length === 0;
  if (isMapped) return new Set(listeners.map(({ name }) => name));
  const named = [...voters.map(({ address }) => address), ...bootstrapServers].flatMap(withPort);
  return new Set([interBrokerListener, ...controllerListeners, ...named]);
}
