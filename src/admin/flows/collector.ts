import type { Component } from '../../contracts/flows.ts';

/** Looks at the components of one type. It may keep what it has read, so that a later call reads only what is new. */
export interface Collector {
  /** Returns none if the cluster has no such component. @throws FlotillaError if it cannot tell */
  collect(signal: AbortSignal): Promise<Component[]>;
  /** The groups of the stored components that read the topic, and start at the beginning where they have no offset. */
  groupsFromBeginning?(topic: string, signal: AbortSignal): Promise<string[]>;
}
