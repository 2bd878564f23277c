/** The settings of the balancer (docs/operations/balancing.md). */

import { BALANCER_MODE, balancerModes, DEFAULT_BALANCER_MODE } from '../../contracts/balancer-status.ts';
import { fieldsOf, type ParsedSettings, readerOf } from './fields.ts';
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
    field: 'settleMs',
    type: 'duration',
    default: '30s',
    min: 0,
    max: 86_400_000,
    dynamic: true,
    doc: 'How long the balancer waits after a broker has started or stopped, before it begins a move that does not restore a lost replica. Set it above the time between two brokers of a rolling restart.',
  },
  {
    key: 'flotilla.balancer.bytes.per.second',
    field: 'bytesPerSecond',
    type: 'bytes',
    default: '16MiB',
    min: 64 * 1024,
    dynamic: true,
    doc: 'Maximum bytes per second of old records that a broker sends for moves that only even out the cluster. Records that are produced during a move do not count, so a move always finishes.',
  },
] as const satisfies readonly ConfigKey[];

/** The settings of the balancer, which moves replicas. */
export type BalancerConfig = ReturnType<typeof balancerConfig>;

/** The result has no `mode` unless that is set. */
export function balancerConfig(parsed: ParsedSettings, isModeSet: boolean) {
  const mode = isModeSet ? readerOf(balancerKeys, parsed)(BALANCER_MODE) : undefined;
  return { ...fieldsOf(balancerKeys, parsed), mode };
}
