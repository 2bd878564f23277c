/** All pairs of faults, and the excluded pairs with their reasons. */
import { crc32 } from 'node:zlib';
import { missingCompiler } from '../faults/preload.ts';
import { type FaultName, faultNames, faults } from './faults/index.ts';
import { Namespaces } from './namespaces.ts';

/** These are the same as other faults, but with a specific target. */
const REPEATED: readonly FaultName[] = ['kill-leader', 'swallow-leader'];

/** These read or change a broker's files from outside, which they cannot do on a small disk. The faults that need `machines` do too. */
const IN_OWN_DIRECTORY: readonly FaultName[] = ['rot', 'clone', 'backup'];
/** The balancer keeps a placement that an operator chose, and `grow` needs the spare broker for itself. */
const AGAINST_BALANCER: readonly FaultName[] = ['reassign', 'join', 'replace'];

const WITH_TWO_REPLICAS = 'while a partition has two replicas, the loss of one disk is the loss of a majority';

const WITH_MOST_DOWN = 'while most brokers are down, it is impossible to tell whether a clone or its original has the older disk';

export const EXCLUDED: readonly { readonly pair: readonly [FaultName, FaultName]; readonly why: string }[] = [
  { pair: ['join', 'replace'], why: 'there is one spare broker' },
  { pair: ['kill-store', 'pause-store'], why: 'there is one S3 server' },
  { pair: ['clock-jump', 'clock-strobe'], why: 'a machine has one clock' },
  { pair: ['reassign', 'wipe'], why: WITH_TWO_REPLICAS },
  { pair: ['reassign', 'rot'], why: WITH_TWO_REPLICAS },
  { pair: ['reassign', 'clone'], why: WITH_TWO_REPLICAS },
  { pair: ['kill-all', 'clone'], why: WITH_MOST_DOWN },
  { pair: ['kill-leaders', 'clone'], why: WITH_MOST_DOWN },
  { pair: ['power-cut-all', 'clone'], why: WITH_MOST_DOWN },
];

/** Returns `A+B`, in alphabetical order. */
export function nameOf(names: readonly FaultName[]): string {
  return [...names].sort().join('+');
}

/** The capabilities of a run. */
export interface Capabilities {
  readonly brokers: number;
  /** Default: false. */
  readonly secure?: boolean;
  /** Default: false. */
  readonly tiered?: boolean | undefined;
  /** Default: false. */
  readonly racks?: boolean | undefined;
  /** The reason why each capability is unavailable, if it is. */
  readonly missing: { readonly machines: string | undefined; readonly namespaces: string | undefined };
}

/** Returns the capabilities of this machine and user. */
export function capabilitiesWith(brokers: number): Capabilities {
  return { brokers, missing: { machines: missingCompiler(), namespaces: Namespaces.missing() } };
}

export function possibleFaults(means: Capabilities): readonly FaultName[] {
  return faultNames.filter((name) => unavailableReason(name, means) === undefined);
}

/** Returns all possible pairs, mixed so that a short prefix has pairs of all kinds. */
export function possiblePairs(means: Capabilities): string[] {
  const names = possibleFaults(means).filter((name) => !REPEATED.includes(name));
  const excluded = new Set(EXCLUDED.map(({ pair }) => nameOf(pair)));
  const pairs = names.flatMap((one, at) => names.slice(at + 1).map((other) => nameOf([one, other])));
  return pairs.filter((pair) => !excluded.has(pair)).sort((a, b) => crc32(a) - crc32(b));
}

/** Returns the reason why a fault cannot be injected, or undefined if it can. */
export function unavailableReason(name: FaultName, { brokers, secure, tiered, racks, missing }: Capabilities): string | undefined {
  const { of, needs } = faults[name];
  if (of === 'store' && !tiered) return 'it needs --tiered';
  if (needs === 'racks') return racks ? undefined : 'it needs --racks';
  if (racks && (needs === 'machines' || IN_OWN_DIRECTORY.includes(name))) return 'it cannot reach the disks of --racks';
  if (racks && AGAINST_BALANCER.includes(name)) return 'with --racks, only the balancer places replicas';
  if (needs === 'five') return brokers < 5 ? 'it needs five brokers' : undefined;
  if (needs === 'plaintext') return secure ? 'its clients cannot log in' : undefined;
  return needs && missing[needs];
}
