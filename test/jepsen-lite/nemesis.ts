/**
 * Schedules faults. A storm runs two concurrent sequences with one fault at a time each: one for the network and one for everything else. A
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

/** Names for groups of faults. */
const families: Readonly<Record<string, readonly FaultName[]>> = {
  partition: ['isolate', 'halves', 'bridge', 'ring', 'one-way'],
  disk: ['disk-full', 'disk-error', 'disk-stall', 'disk-slow', 'rot', 'wipe'],
  power: ['power-cut', 'power-cut-all'],
  clock: ['clock-jump', 'clock-strobe'],
  members: ['transfer', 'topics', 'join', 'away', 'replace'],
  copies: ['clone', 'backup', 'move'],
  all: faultNames.filter((name) => ![...LEADER, ...ONLY_BY_NAME].includes(name)),
  leader: LEADER,
};

export const nemesisNames: readonly string[] = [...faultNames, ...Object.keys(families)];

/** The pause between two faults, in a storm and in a row. */
const PAUSE_MS = { injectFaults: [1_000, 4_000], row: [0, 500] } as const;

/** Faults that run concurrently. */
export type FaultSet = readonly FaultName[];

export interface Nemesis {
  readonly kind: 'storm' | 'row';
  readonly steps: readonly FaultSet[];
}

/** Parses a comma-separated list. A list that contains a pair `A+B` is a row. Throws on an unknown name. */
export function nemesisOf(list: string): Nemesis {
  const items = list.split(',');
  if (items.some((item) => item.includes('+'))) return { kind: 'row', steps: items.map((item) => item.split('+').flatMap(faultsOf)) };
  return { kind: 'storm', steps: [items.flatMap(faultsOf)] };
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

/** Injects faults until the signal, then heals. Leader faults run sequentially, because each is measured in isolation. */
export async function injectFaults(world: World, names: FaultSet, witness: FaultObserver, signal: AbortSignal): Promise<void> {
  const alone = names.some((name) => LEADER.includes(name));
  const of = (kind: Fault['of']) => names.filter((name) => faults[name].of === kind);
  const storms = alone ? [names] : [of('brokers'), of('network')].filter((some) => some.length > 0);
  await sideBySide(world, storms, PAUSE_MS.injectFaults, witness, signal);
}

/** Injects the faults of one step of a row concurrently and repeatedly until the signal, then heals. */
export async function step(world: World, names: FaultSet, witness: FaultObserver, signal: AbortSignal): Promise<void> {
  const each = names.map((name): FaultSet => [name]);
  await sideBySide(world, each, PAUSE_MS.row, witness, signal);
}

async function sideBySide(
  world: World,
  lines: readonly FaultSet[],
  pauseMs: readonly [number, number],
  witness: FaultObserver,
  signal: AbortSignal,
): Promise<void> {
  const worlds = lines.map(() => ({ ...world, random: world.random.fork() }));
  await Promise.all(lines.map((names, at) => oneByOne(worlds[at] as World, names, pauseMs, witness, signal)));
}

async function oneByOne(
  world: World,
  names: FaultSet,
  [from, to]: readonly [number, number],
  { gaps, history }: FaultObserver,
  signal: AbortSignal,
): Promise<void> {
  const untried = [...names];
  for (;;) {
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
