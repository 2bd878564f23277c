/** The settings of the balancer (docs/operations/balancing.md). */
import { BALANCER_MODE, type BalancerMode, balancerModes, DEFAULT_BALANCER_MODE } from '../../contracts/balancer-status.ts';
import type { ConfigKey } from './value.ts';

export const balancerKeys = [
  {
    key: BALANCER_MODE,
    type: 'enum',
    default: DEFAULT_BALANCER_MODE,
    values: balancerModes,
    dynamic: true,
    doc: 'What the balancer does by itself. repair: it restores lost replicas, spreads replicas over racks and machines, and relieves full disks. full: it also evens out the brokers. off: it only empties decommissioned brokers.',
  },
  {
    key: 'flotilla.balancer.settle.ms',
    type: 'duration',
    default: '30s',
    min: 0,
    max: 86_400_000,
    dynamic: true,
    doc: 'How long the balancer waits after a broker has started or stopped, before it begins a move that does not restore a lost replica. Set it above the time between two brokers of a rolling restart.',
  },
  {
    key: 'flotilla.balancer.bytes.per.second',
    type: 'bytes',
    default: '16MiB',
    min: 64 * 1024,
    dynamic: true,
    doc: 'Maximum bytes per second of old records that a broker sends for moves that only even out the cluster. Records that are produced during a move do not count, so a move always finishes.',
  },
] as const satisfies readonly ConfigKey[];

/** The settings of the balancer, which moves replicas. `settleMs` is `flotilla.balancer.settle.ms`. */
export interface BalancerConfig {
  /** The configured mode. Undefined if it is not set. */
  readonly mode: BalancerMode | undefined;
  readonly settleMs: number;
  readonly bytesPerSecond: number;
}

type BalancerKey = (typeof balancerKeys)[number]['key'];

export function balancerConfig(
  values: { number(key: BalancerKey): number; text(key: BalancerKey): string | undefined },
  settings: readonly { readonly key: string; readonly source: string }[],
): BalancerConfig {
  const isSet = settings.some(({ key, source }) => key === BALANCER_MODE && source !== 'default');
  const mode = isSet ? values.text(BALANCER_MODE) : undefined;
  return {
    mode: balancerModes.find((each) => each === mode),
    settleMs: values.number('flotilla.balancer.settle.ms'),
    bytesPerSecond: values.number('flotilla.balancer.bytes.per.second'),
  };
}
