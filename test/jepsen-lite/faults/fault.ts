import { FlotillaError } from '../../../src/base/errors.ts';
import type { Client } from '../../../src/client/index.ts';
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import type { S3Server } from '../../connectors/s3/server.ts';
import type { Cluster } from '../cluster.ts';
import type { Gaps } from '../gaps.ts';
import type { Workload } from '../workloads/workload.ts';

export interface World {
  readonly cluster: Cluster;
  /** Set in a run with `--tiered`. */
  readonly store?: S3Server | undefined;
  readonly random: SeededRandom;
  readonly workload: Pick<Workload, 'topic' | 'group' | 'hasTransactions' | 'leader'>;
  /** For faults that use the cluster's own API. */
  readonly client: Client;
  /** The only broker that may lose or corrupt synced data. Two such brokers could be a majority, and then data loss would not be a bug. */
  readonly frail: number;
  /** Records which faults were active when. */
  readonly gaps: Pick<Gaps, 'isDisturbed'>;
  readonly say: (text: string) => void;
}

export interface Fault {
  /** A storm runs one fault of each of these at a time. */
  readonly of: 'brokers' | 'network' | 'store';
  /**
   * `machines` means injectable disk, power and clock faults, `namespaces` means network namespaces, `five` means five brokers,
   * `plaintext` means brokers without TLS and logins, and `racks` means the cluster of `--racks`.
   */
  readonly needs?: 'machines' | 'namespaces' | 'five' | 'plaintext' | 'racks';
  /** Broker settings, as `key=value`, that the fault needs to have an effect. */
  readonly set?: readonly string[];
  /** Resolves when the fault is healed. Throws a FlotillaError if the fault could not start. */
  readonly inflict: (world: World) => Promise<void>;
}

export function anyBroker({ cluster, random }: World): number {
  return random.pick(cluster.ids);
}

/** Returns one broker, or sometimes all. */
export function someBrokers(world: World): readonly number[] {
  return world.random.chance(0.3) ? world.cluster.ids : [anyBroker(world)];
}

export function shuffled({ cluster, random }: World): number[] {
  const rest = [...cluster.ids];
  return cluster.ids.map(() => rest.splice(random.below(rest.length), 1)[0] as number);
}

export function someTime({ random }: World): number {
  return random.between(500, 8_000);
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}

/** Awaits a call that a degraded cluster may reject. Returns undefined if it does. */
export async function attempt<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof FlotillaError) return undefined;
    throw error;
  }
}
