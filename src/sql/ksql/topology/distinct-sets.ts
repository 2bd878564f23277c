/**
 * Keeps the arguments of aggregates with DISTINCT in the state store, one entry each. So a value costs the same in a group of any size.
 *
 * Each set has a number. The section `d` maps `SET:IDENTITY` to a {@link Member}. A store cannot list its keys, so if sets can expire or
 * merge, the section `e` maps `SET:POSITION` to the identity. The queue `discarded` has the sets that are being deleted, each with the
 * number of its remaining members.
 */
import { must } from '../../../base/assert.ts';
import { murmur3 } from '../../../base/murmur3.ts';
import type { Counter, Section, Store } from '../../../streams/state/store.ts';
import { TimeQueue } from '../../../streams/state/time-queue.ts';
import { type Codec, structuredValues } from '../../../streams/state/values.ts';
import type { Identity } from '../../expressions/compare.ts';
import type { Row } from '../../types.ts';

/** A set's number and its count of members. It is part of the group's state. */
export type SetHandle = [number: number, size: number];

/** How many rows have these arguments. The arguments themselves are stored only if sets can merge. */
type Member = readonly [rows: number, args?: Row];

/** How members leave a set: one by one when a table's rows change, all at once when a window or a row expires, or never. */
export type SetLifetime = 'subtracted' | 'expiring' | 'merging' | 'permanent';

/** A longer identity is stored as its 128-bit hash. */
const MAX_IDENTITY_CHARS = 128;

const utf8 = new TextEncoder();
const digest = new Uint32Array(4);

/** Returns the text under which a value is stored. Stored states depend on it, so it must not change. */
export function memberIdOf(identity: Identity): string {
  // JSON tells a string from a number, and escapes the lone surrogates that a changelog's key cannot hold.
  const text = typeof identity === 'string' ? JSON.stringify(identity) : String(identity);
  if (text.length <= MAX_IDENTITY_CHARS) return text;
  murmur3(utf8.encode(text), digest);
  return `#${digest.join('.')}`;
}

/** The sets of one aggregate step in one task. The changes since {@link begin} can be undone. */
export class DistinctSets {
  readonly #lifetime: SetLifetime;
  readonly #members: Section<Member>;
  readonly #positions: Section<string>;
  readonly #discarded: TimeQueue;
  readonly #nextNumber: Counter;
  readonly #undoSteps: (() => void)[] = [];

  constructor(store: Store, lifetime: SetLifetime) {
    this.#lifetime = lifetime;
    this.#members = store.section('d', structuredValues as Codec<Member>);
    this.#positions = store.section('e', structuredValues as Codec<string>);
    this.#discarded = new TimeQueue(store, 'discarded');
    this.#nextNumber = store.counter('sets');
  }

  create(): SetHandle {
    return [this.#nextNumber.value++, 0];
  }

  /** Counts `rows` more rows with these arguments, and updates the handle. Returns true if the set did not have them. */
  add(set: SetHandle, id: string, args: Row, rows: number): boolean {
    const key = `${set[0]}:${id}`;
    const member = this.#members.get(key);
    if (member !== undefined) {
      if (this.#lifetime === 'subtracted') this.#write(this.#members, key, [member[0] + rows]);
      return false;
    }
    this.#write(this.#members, key, this.#lifetime === 'merging' ? [rows, args.slice()] : [rows]);
    if (this.#isListed) this.#write(this.#positions, `${set[0]}:${set[1]}`, id);
    set[1]++;
    return true;
  }

  /** Counts one row less with these arguments, and updates the handle. Returns true if that was the last one. */
  subtract(set: SetHandle, id: string): boolean {
    const key = `${set[0]}:${id}`;
    const rows = this.#members.get(key)?.[0] ?? 0;
    if (rows > 0) this.#write(this.#members, key, rows === 1 ? undefined : [rows - 1]);
    if (rows === 1) set[1]--;
    return rows === 1;
  }

  /** Deletes a set of a session, and yields its members' arguments in the order of their arrival. */
  *takeAll([number, size]: SetHandle): Generator<Row> {
    for (let position = 0; position < size; position++) {
      const key = `${number}:${this.#positions.get(`${number}:${position}`)}`;
      const args = must(this.#members.get(key)?.[1], "a session's set has the arguments of each member", number);
      this.#write(this.#members, key, undefined);
      this.#write(this.#positions, `${number}:${position}`, undefined);
      yield args;
    }
  }

  /** Schedules the deletion of a set, which {@link drain} does in slices. It cannot be undone. */
  discard([number, size]: SetHandle): void {
    this.#discarded.set(0, String(number), String(size));
  }

  /** Deletes up to `limit` members of discarded sets. Returns true if there may be more. */
  drain(limit: number): boolean {
    for (let budget = limit; budget > 0; budget--) {
      const set = this.#discarded.take(0);
      if (set === undefined) return false;
      let size = Number(set.value);
      for (; size > 0 && budget > 0; budget--) {
        const position = `${set.tag}:${--size}`;
        this.#members.set(`${set.tag}:${this.#positions.get(position)}`, undefined);
        this.#positions.set(position, undefined);
      }
      if (size > 0) this.#discarded.set(0, set.tag, String(size));
    }
    return true;
  }

  begin(): void {
    if (this.#undoSteps.length > 0) this.#undoSteps.length = 0;
  }

  undo(): void {
    for (const step of this.#undoSteps.splice(0).reverse()) step();
  }

  get #isListed(): boolean {
    return this.#lifetime === 'expiring' || this.#lifetime === 'merging';
  }

  #write<Value>(section: Section<Value>, key: string, value: Value | undefined): void {
    const before = section.get(key);
    this.#undoSteps.push(() => section.set(key, before));
    section.set(key, value);
  }
}
