/**
 * Schedules faults. A storm runs concurrent sequences with one fault at a time each: for the network, the store, and everything else. A
 * row runs one fault or pair after another, each for a fixed time. The seed determines the faults, but the cluster's reaction is not
 * reproducible.
 */
import { setTimeout } from 'node:timers/promises';
import { FlotillaError } from '../../src/base/errors.ts';
import type { Fault, World } from './faults/fault.ts';
import { type FaultName, faultNames, faults } from './faults/index.ts';
import type { Gaps } from './gaps.ts';
import type { FaultLine } from './history.ts';

const LEADER: readonly FaultName[] = ['kill-leader', 'pause-leader', 'swallow-leader', 'isolate-leader'];
/** With three brokers, `reassign` leaves two replicas for a while, and another fault could destroy one of them. */
const ONLY_BY_NAME: readonly FaultName[] = ['reassign'];
const STORE = faultNames.filter((name) => faults[name].of === 'store');
const BALANCING = faultNames.filter((name) => faults[name].needs === 'racks');

/** Names for groups of faults. */
const families: Readonly<Record<string, readonly FaultName[]>> = {
  partition: ['isolate', 'halves', 'bridge', 'ring', 'one-way'],
  disk: ['disk-full', 'disk-error', 'disk-stall', 'disk-slow', 'rot', 'wipe'],
  power: ['power-cut', 'power-cut-all'],
  clock: ['clock-jump', 'clock-strobe'],
  members: ['transfer', 'topics', 'join', 'away', 'replace'],
  copies: ['clone', 'backup', 'move'],
  all: faultNames.filter((name) => ![...LEADER, ...ONLY_BY_NAME, ...STORE, ...BALANCING].includes(name)),
  leader: LEADER,
  store: STORE,
  balancing: BALANCING,
};

export const nemesisNames: readonly string[] = [...faultNames, ...Object.keys(families)];

/** The pause between two faults. */
const PAUSE_MS = { storm: [1_000, 4_000], round: [1_000, 2_000], row: [0, 500] } as const;
/** The store must also work for a while, or the other faults would never meet an upload. */
const STORE_PAUSE_MS = [8_000, 16_000] as const;

/** Faults that run concurrently. */
export type FaultSet = readonly FaultName[];

export interface Nemesis {
  /** A `round` is a storm that ends when each fault has run once. */
  readonly kind: 'storm' | 'round' | 'row';
  readonly steps: readonly FaultSet[];
}

/** Parses a comma-separated list. A list that contains a pair `A+B` is a row. Throws on an unknown name. */
export function nemesisOf(list: string): Nemesis {
  const items = list.split(',');
  if (items.some((item) => item.includes('+'))) return { kind: 'row', steps: items.map((item) => item.split('+').flatMap(faultsOf)) };
  return { kind: 'storm', steps: [items.flatMap(faultsOf)] };
}

/**
 * Deals a storm's faults out to several runs, and returns the round of one. The runs of a seed together inject every fault.
 * @param share such as `2/3`, for the second of three runs.
 */
export function shareOf({ kind, steps }: Nemesis, share: string, seed: number): Nemesis {
  const [, run = 0, runs = 0] = /^(\d+)\/(\d+)$/.exec(share)?.map(Number) ?? [];
  if (run < 1 || run > runs) throw new Error(`--share must be like 2/3, not '${share}'.`);
  if (kind === 'row') throw new Error('--share does not work with pairs of faults.');
  return { kind: 'round', steps: steps.map((names) => names.filter((_, at) => (at + seed) % runs === run - 1)) };
}

function faultsOf(name: string): readonly FaultName[] {
  const family = families[name];
  if (family !== undefined) return family;
  if ((faultNames as readonly string[]).includes(name)) return [name as FaultName];
  throw new Error(`there is no nemesis ${name}; there are ${nemesisNames.join(', ')}`);
}

/** Receives reports of faults. */
export interface FaultObserver {
  readonly gaps: Gaps;
  readonly history: { write(line: FaultLine): void; now(): number };
}

/** Injects faults until the signal or the end of a round, then heals. Leader faults run in turn, because each is measured alone. */
export async function injectFaults(
  world: World,
  names: FaultSet,
  witness: FaultObserver,
  signal: AbortSignal,
  kind: 'storm' | 'round' = 'storm',
): Promise<void> {
  const alone = names.some((name) => LEADER.includes(name));
  const of = (target: Fault['of']) => names.filter((name) => faults[name].of === target);
  const storms = alone ? [names] : [of('brokers'), of('network'), of('store')].filter((some) => some.length > 0);
  await sideBySide(world, storms, kind, witness, signal);
}

/** Injects the faults of one step of a row concurrently and repeatedly until the signal, then heals. */
export async function step(world: World, names: FaultSet, witness: FaultObserver, signal: AbortSignal): Promise<void> {
  const each = names.map((name): FaultSet => [name]);
  await sideBySide(world, each, 'row', witness, signal);
}

async function sideBySide(
  world: World,
  lines: readonly FaultSet[],
  kind: Nemesis['kind'],
  witness: FaultObserver,
  signal: AbortSignal,
): Promise<void> {
  const worlds = lines.map(() => ({ ...world, random: world.random.fork() }));
  await Promise.all(lines.map((names, at) => oneByOne(worlds[at] as World, names, kind, witness, signal)));
}

async function oneByOne(
  world: World,
  names: FaultSet,
  kind: Nemesis['kind'],
  { gaps, history }: FaultObserver,
  signal: AbortSignal,
): Promise<void> {
  const untried = [...names];
  const [from, to] = kind === 'storm' && names.every((name) => STORE.includes(name)) ? STORE_PAUSE_MS : PAUSE_MS[kind];
  while (kind !== 'round' || untried.length > 0) {
    await setTimeout(world.random.between(from, to), undefined, { signal }).catch(() => {});
    if (signal.aborted) return;
    // Use each fault once before repeating any. The order is random, because a short run does not reach all of them.
    const name = untried.splice(world.random.below(untried.length), 1)[0] ?? world.random.pick(names);
    const details: string[] = [];
    const say = (text: string) => {
      details.push(text);
      world.say(`${name}: ${text}`);
    };
    const begun = history.now();
    const end = gaps.begin(name);
    try {
      await faults[name].inflict({ ...world, say });
    } catch (error) {
      // A fault asks the cluster for its target, and another fault may have made the cluster unavailable.
      if (!(error instanceof FlotillaError)) throw error;
      say(`could not begin: ${error.message}`);
    }
    end();
    history.write({ type: 'fault', name, details: details.join('; '), begun, ended: history.now() });
    world.say(`${name} is over`);
  }
}
