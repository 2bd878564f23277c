/**
 * Maintains the session of each row. A row can extend a session or merge two, and deleting one can shorten or split its session. The other
 * rows of those sessions are then passed on again with their new bounds.
 *
 * The multisets `e` hold each key's rows in the order of their times. The trees `s` map the start of each session to its last time.
 */
import { TIME_CHARS, timeAt, timeText } from '../../../streams/state/keys.ts';
import { Trees } from '../../../streams/state/trees.ts';
import type { Evaluate } from '../../expressions/checked.ts';
import { compileItem } from '../../expressions/compile.ts';
import type { Row } from '../../types.ts';
import type { SessionsStep } from '../plan/steps.ts';
import { digestOf, type KeyedChange, type RowCodec } from './changes.ts';
import { Multisets } from './multisets.ts';
import { type OperatorContext, unknownRowError, type ViewOperator } from './operator.ts';
import type { Output } from './output.ts';

/** The times of a session's first and last rows. */
interface Session {
  readonly first: number;
  readonly last: number;
}

/** Added to each time before it is written as a key, so that times before 1970 sort correctly. */
const TIME_BIAS = 2 ** 52;

const keyOfTime = (time: number) => timeText(time + TIME_BIAS);
const timeOfKey = (key: string) => timeAt(key.slice(0, TIME_CHARS), 0) - TIME_BIAS;

export class Sessions implements ViewOperator<readonly KeyedChange[]> {
  readonly #context: OperatorContext;
  readonly #output: Output;
  readonly #step: SessionsStep;
  readonly #codec: RowCodec;
  readonly #timeOf: Evaluate;
  readonly #rows: Multisets;
  readonly #sessions: Trees;

  constructor(context: OperatorContext, output: Output, step: SessionsStep, codec: RowCodec) {
    this.#context = context;
    this.#output = output;
    this.#step = step;
    this.#codec = codec;
    this.#timeOf = compileItem(step.time, context.runtime);
    this.#rows = new Multisets(context.store, 'e');
    this.#sessions = new Trees(context.store, 's');
  }

  process(changes: readonly KeyedChange[]): void {
    for (const { id, text, weight } of changes) {
      const row = this.#codec.decode(text);
      this.#context.beginRow(weight);
      const time = this.#timeOf(row) as number | null;
      if (time === null) {
        this.#output.add([...row, null, null], weight);
        continue;
      }
      const session = weight > 0 ? this.#openSession(id, time) : this.#sessionAtOrBefore(id, time);
      if (session === undefined) throw unknownRowError();
      this.#rows.add(id, keyOfTime(time) + digestOf(text, this.#context.runtime.host), text, weight);
      this.#emit(row, session, weight);
      if (weight < 0) this.#closeGap(id, session, time);
    }
  }

  /** Returns the session for a new row at this time. It extends or merges the sessions that are within the gap. */
  #openSession(id: string, time: number): Session {
    const { gapMs } = this.#step;
    const earlier = this.#sessionAtOrBefore(id, time);
    const later = this.#sessionAtOrBefore(id, time + gapMs);
    const touched = [
      ...(earlier !== undefined && time - earlier.last <= gapMs ? [earlier] : []),
      ...(later !== undefined && later.first > time ? [later] : []),
    ];
    const merged = { first: Math.min(time, touched[0]?.first ?? time), last: Math.max(time, touched.at(-1)?.last ?? time) };
    for (const session of touched) {
      this.#moveRows(id, session, session, merged);
      if (session.first !== merged.first) this.#sessions.delete(id, keyOfTime(session.first));
    }
    this.#store(id, merged);
    return merged;
  }

  /** Shortens, splits or removes a session after a row at this time was deleted. */
  #closeGap(id: string, session: Session, time: number): void {
    const before = this.#rows.floor(id, keyOfTime(time));
    const after = this.#rows.first(id, keyOfTime(time));
    const previous = before === undefined ? Number.NEGATIVE_INFINITY : timeOfKey(before.key);
    const next = after === undefined ? Number.POSITIVE_INFINITY : timeOfKey(after.key);
    const isStillLinked = previous >= session.first && next <= session.last && next - previous <= this.#step.gapMs;
    if (next === time || isStillLinked) return;
    this.#sessions.delete(id, keyOfTime(session.first));
    const parts = [
      { first: session.first, last: previous },
      { first: next, last: session.last },
    ];
    for (const part of parts.filter(({ first, last }) => first <= last)) {
      this.#moveRows(id, part, session, part);
      this.#store(id, part);
    }
  }

  /** Passes on that the rows within `times` have moved from one session to another. */
  #moveRows(id: string, times: Session, from: Session, to: Session): void {
    if (from.first === to.first && (from.last === to.last || !this.#step.showsEnd)) return;
    for (const { text, count } of this.#rows.entries(id, keyOfTime(times.first), keyOfTime(times.last + 1))) {
      const row = this.#codec.decode(text);
      this.#emit(row, from, -count);
      this.#emit(row, to, count);
    }
  }

  #emit(row: Row, { first, last }: Session, weight: number): void {
    this.#output.add([...row, first, this.#step.showsEnd ? last + this.#step.gapMs : null], weight);
  }

  /** Returns the last session that starts at or before this time. */
  #sessionAtOrBefore(id: string, time: number): Session | undefined {
    const found = this.#sessions.floor(id, keyOfTime(time));
    return found && { first: timeOfKey(found[0]), last: Number(found[1]) };
  }

  #store(id: string, { first, last }: Session): void {
    this.#sessions.set(id, keyOfTime(first), String(last));
  }
}
