/** Starts a whole broker: the core with all features. */

import { type BoundListeners, type Broker, type BrokerOptions, type Serve, startCore } from '../broker/broker.ts';
import { assembleFeatures } from './assembly.ts';
import { featureServices } from './catalog.ts';
import type { OpenSource } from './links/mirrors/source.ts';
import type { ServedOperations } from './operations.ts';

export interface WholeBrokerOptions extends Omit<BrokerOptions, 'serve'> {
  /** Connects to the source cluster of a link. Without it the broker refuses links. */
  readonly openSource?: OpenSource | undefined;
  /** Opens the listeners. `operations` are for the protocols other than gRPC, and resolve once the broker serves clients. */
  readonly serve: (
    options: Parameters<Serve>[0] & { readonly operations: Promise<ServedOperations> },
  ) => Promise<BoundListeners> | BoundListeners;
}

/** See {@link startCore}. */
export function startBroker({ openSource, serve, ...options }: WholeBrokerOptions): Promise<Broker> {
  const { promise: operations, resolve } = Promise.withResolvers<ServedOperations>();
  const core: BrokerOptions = { ...options, serve: (listening) => serve({ ...listening, operations }) };
  return startCore(core, featureServices, (components) => assembleFeatures(components, openSource, resolve));
}
