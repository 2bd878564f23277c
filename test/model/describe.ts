/**
 * Serializes a value completely, so that equal text means equal behaviour. Replicas can be renamed in the process, for symmetry reduction.
 * Their ids are larger than any other number in the state, so renaming needs no list of the fields that hold ids.
 */
import { decodeConfiguration } from '../../src/entry/configuration.ts';
import { type Entry, EntryKind } from '../../src/entry/entry.ts';

/** Replica i of a world has the id FIRST_ID + i. */
export const FIRST_ID = 1001;

/** `rename[i]` is the slot that replica i moves to. */
export type Renaming = readonly number[];

/**
 * Fields that are omitted: derived values (the chain and checksums, the quorum, an entry's header), constants (options), and counters that
 * are only compared with themselves (tokens of persist units).
 */
const UNTOLD = new Set([
  '$options',
  '$quorum',
  '$scratch',
  '$issued',
  '$completed',
  'token',
  'header',
  'payloadChecksum',
  'chainHigh',
  'chainLow',
]);

export function describe(value: unknown, renaming: Renaming, seen = new Set<object>()): string {
  if (typeof value === 'number') return String(renamed(value, renaming));
  if (typeof value === 'string') return directory(value, renaming);
  if (typeof value === 'function') return '';
  if (typeof value !== 'object' || value === null) return String(value);
  if (isEntry(value)) return describeEntry(value, renaming);
  if (Array.isArray(value)) return `[${value.map((each) => describe(each, renaming, seen)).join()}]`;
  if (value instanceof Uint8Array) return `<${value.join(' ')}>`;
  if (value instanceof Map) {
    const entries = [...value].map(([key, each]) => `${describe(key, renaming, seen)}=${describe(each, renaming, seen)}`);
    return `{${entries.sort().join()}}`;
  }
  if (value.constructor !== Object) {
    // A part of the core that another part also references. It is the only one of its kind, or a map holds it.
    if (seen.has(value)) return '@';
    seen.add(value);
  }
  if ('$lastIndexes' in value) return describeWindow(value as unknown as Window, renaming);
  const parts: string[] = [];
  for (const [key, each] of Object.entries(value)) {
    if (UNTOLD.has(key)) continue;
    // Treat members as a set. Their order has no effect in the model.
    const isMembers = key === 'voters' || key === 'outgoing' || key === 'learners';
    parts.push(
      isMembers && Array.isArray(each)
        ? each
            .map((member) => describe(member, renaming))
            .sort()
            .join()
        : describe(each, renaming, seen),
    );
  }
  return `(${parts.join()})`;
}

function renamed(value: number, renaming: Renaming): number {
  const to = renaming[value - FIRST_ID];
  return to === undefined ? value : FIRST_ID + to;
}

/** A directory id is its replica's id in hex. */
function directory(value: string, renaming: Renaming): string {
  return value.length === 32 ? `dir${renamed(Number.parseInt(value, 16), renaming)}` : value;
}

function isEntry(value: object): value is Entry {
  return 'payload' in value && 'chainHigh' in value;
}

function describeEntry(entry: Entry, renaming: Renaming): string {
  const content = entry.kind === EntryKind.config ? describe(decodeConfiguration(entry.payload), renaming) : entry.payload.join(' ');
  return `${entry.index}.${entry.term}.${entry.kind}<${content}>`;
}

/** A ring buffer of in-flight appends. Its position in memory and its stale slots are irrelevant. */
interface Window {
  readonly $lastIndexes: readonly number[];
  readonly $sizes: readonly number[];
  readonly $head: number;
  readonly $count: number;
}

function describeWindow({ $lastIndexes, $sizes, $head, $count }: Window, renaming: Renaming): string {
  const slots = Array.from({ length: $count }, (_, i) => ($head + i) % $lastIndexes.length);
  return describe(
    slots.map((slot) => [$lastIndexes[slot], $sizes[slot]]),
    renaming,
  );
}
