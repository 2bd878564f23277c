import type { RecordPart } from '../../schema/framing.ts';
import type { Cluster } from '../cluster/cluster.ts';

/** Where a serde is used. */
export interface SerdePlace {
  readonly cluster: Cluster;
  readonly topic: string;
  readonly part: RecordPart;
}

/** Makes a value of what follows the schema's id. It throws if the body does not fit. */
export type BodyReader = (body: Uint8Array) => unknown;

/** What a serde of the schema registry offers to clients. It keeps nothing of a cluster or a topic, so any number of them can share it. */
export interface RegistryLink {
  /** The framed bytes with 0 for the id, which the client fills in. */
  encode(value: unknown): Uint8Array | null;
  /** Registers its schema, or looks it up. */
  identify(place: SerdePlace): Promise<number>;
  /** Fetches the schema that a record names by this id or GUID. Errors: those of the registry, INVALID_SCHEMA, INCOMPATIBLE_SCHEMA. */
  reader(place: SerdePlace, writer: number | string): Promise<BodyReader>;
}
