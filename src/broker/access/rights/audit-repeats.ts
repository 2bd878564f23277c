/** Events of the audit log that come again and again: the first is told at once, and its repeats once a minute with their count. */
import type { LogFields } from '../../../base/environment.ts';

export const REPEATS_EVERY_MS = 60_000;

/** Different events that are counted at a time. */
export const MAX_REPEATED = 10_000;

export interface AuditEvent {
  readonly event: string;
  readonly fields: LogFields;
}

interface Repeated extends AuditEvent {
  /** How often it happened since its last line. */
  untold: number;
  dueMs: number;
}

/** Writes a line. False: there is no room for one in this second. */
type Tell = (event: AuditEvent, count: number) => boolean;

export class Repeats {
  /** Had no line yet, since there was no room: the oldest first. */
  readonly #waiting = new Map<string, Repeated>();
  /** In the order of `dueMs`. */
  readonly #told = new Map<string, Repeated>();

  get isEmpty(): boolean {
    return this.#waiting.size + this.#told.size === 0;
  }

  /** Counts one more of an event that is known. False: it is new. */
  repeat(key: string): boolean {
    const known = this.#told.get(key) ?? this.#waiting.get(key);
    if (known !== undefined) known.untold++;
    return known !== undefined;
  }

  /** False: too many different events are counted already. */
  add(key: string, event: AuditEvent, nowMs: number, tell: Tell): boolean {
    if (this.#waiting.size + this.#told.size >= MAX_REPEATED) return false;
    const repeated = { ...event, untold: 1, dueMs: nowMs };
    if (!this.#tell(key, repeated, nowMs, tell)) this.#waiting.set(key, repeated);
    return true;
  }

  /** Tells what is due, as far as there is room, and forgets what did not come again. */
  tellDue(nowMs: number, tell: Tell): void {
    for (const [key, repeated] of this.#told) {
      if (repeated.dueMs > nowMs) break;
      this.#told.delete(key);
      if (repeated.untold > 0) this.#waiting.set(key, repeated);
    }
    for (const [key, repeated] of this.#waiting) {
      if (!this.#tell(key, repeated, nowMs, tell)) return;
      this.#waiting.delete(key);
    }
  }

  /** Forgets all events. Returns those with a count that is not told yet. */
  drain(): readonly (readonly [AuditEvent, count: number])[] {
    const all = [...this.#waiting.values(), ...this.#told.values()];
    this.#waiting.clear();
    this.#told.clear();
    return all.filter(({ untold }) => untold > 0).map((repeated) => [repeated, repeated.untold]);
  }

  #tell(key: string, repeated: Repeated, nowMs: number, tell: Tell): boolean {
    if (!tell(repeated, repeated.untold)) return false;
    repeated.untold = 0;
    repeated.dueMs = nowMs + REPEATS_EVERY_MS;
    this.#told.set(key, repeated);
    return true;
  }
}
