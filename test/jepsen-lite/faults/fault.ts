import { FlotillaError } from '../../../src/base/errors.ts';
import type { Client } from '../../../src/client/index.ts';
import type { SeededRandom } from '../../../src/testing/world/random.ts';
import type { Cluster } from '../cluster.ts';
import type { Gaps } from '../gaps.ts';
import type { Workload } from '../workloads/workload.ts';

export interface World {
  readonly cluster: Cluster;
  readonly random: SeededRandom;
  readonly workload: Pick<Workload, 'topic' | 'group' | 'hasTransactions' | 'leader'>;
  /** For what is done by way of the cluster itself. */
  readonly client: Client;
  /** The one broker that loses or garbles what it had synced. Always the same: two of them could be a majority, whose loss is no defect. */
  readonly frail: number;
  /** When something was broken, and by what. */
  readonly gaps: Pick<Gaps, 'isDisturbed'>;
  readonly say: (text: string) => void;
}

export interface Fault {
  /** Storms: one in the network, one in everything else. */
  readonly of: 'brokers' | 'network';
  /** `machines`: disks, power or clocks that can fail; `namespaces`: networks of their own; `five`: as many brokers. */
  readonly needs?: 'machines' | 'namespaces' | 'five';
  /** `key=value` of broker settings without which it does not show. */
  readonly set?: readonly string[];
  /** Resolves when what it broke is whole again. Errors: a FlotillaError, when it could not be begun. */
  readonly inflict: (world: World) => Promise<void>;
}

export function anyBroker({ cluster, random }: World): number {
  return random.pick(cluster.ids);
}

/** One, or sometimes all. */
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

/** What a cluster in trouble may refuse. Undefined: it did. */
export async function attempt<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof FlotillaError) return undefined;
    throw error;
  }
}
