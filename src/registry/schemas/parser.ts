/** Parses schemas when they are first needed, and keeps the most recently used. */
import type { Clock, Scheduler } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/shown.ts';
import { loadFormat } from '../../schema/formats.ts';
import { type ParsedSchema, schemaTypes } from '../../schema/types.ts';
import { Refusal } from '../errors.ts';
import type { State, Version } from '../log/state.ts';
import type { Content } from './content.ts';
import { MAX_TOTAL_LENGTH, type Resolved, resolve } from './references.ts';

const MAX_CACHED = 1_000;
/** After so much work in a row, Raft and other requests get a turn. */
const SLICE_MS = 10;

interface Cached {
  readonly outcome: ParsedSchema | Refusal;
  readonly length: number;
}

export class Parser {
  readonly #environment: Clock & Scheduler;
  /** The least recently used comes first. */
  readonly #cache = new Map<string, Cached>();
  /** Stored schemas stand in the keys of the cache by these numbers. */
  readonly #serials = new WeakMap<Content, number>();
  #lastSerial = 0;
  #cachedLength = 0;
  #busyMs = 0;

  constructor(environment: Clock & Scheduler) {
    this.#environment = environment;
  }

  /** Errors: INVALID_SCHEMA, as a Refusal. */
  async stored(state: State, { content, context }: Version): Promise<ParsedSchema> {
    return this.#parse(content, resolve(state, content, context), String(this.#serialOf(content)));
  }

  /** Errors: INVALID_SCHEMA, as a Refusal. */
  posted(content: Content, resolved: Resolved): Promise<ParsedSchema> {
    return this.#parse(content, resolved, JSON.stringify([content.schemaType, content.references]) + content.schema);
  }

  /** Runs a piece of work after a turn for others, if one is due. Turns a format's INVALID_SCHEMA into a Refusal. */
  async work<T>(task: () => T): Promise<T> {
    if (this.#busyMs > SLICE_MS) {
      await new Promise<void>((resume) => this.#environment.nextTurn(resume));
      this.#busyMs = 0;
    }
    const startedAt = this.#environment.monotonicMs();
    try {
      return task();
    } catch (error) {
      if (error instanceof FlotillaError) throw new Refusal('INVALID_SCHEMA', `The schema is not valid: ${error.message}`);
      throw error;
    } finally {
      this.#busyMs += this.#environment.monotonicMs() - startedAt;
    }
  }

  async #parse({ schemaType }: Content, { source, all, length }: Resolved, own: string): Promise<ParsedSchema> {
    const key = `${all.map(({ content }) => this.#serialOf(content)).join()} ${own}`;
    let outcome = this.#cache.get(key)?.outcome;
    if (outcome === undefined) {
      const type = schemaTypes.find((each) => each === schemaType);
      if (type === undefined) throw new Refusal('INVALID_SCHEMA', `Flotilla can't parse schemas of the type ${quoted(schemaType)}.`);
      const format = await loadFormat(type);
      outcome = await this.work(() => format.parse(source)).catch(asOutcome);
    }
    this.#keep(key, { outcome, length: Math.max(length, key.length) });
    if (outcome instanceof Refusal) throw outcome;
    return outcome;
  }

  #keep(key: string, cached: Cached): void {
    this.#drop(key);
    this.#cache.set(key, cached);
    this.#cachedLength += cached.length;
    for (const oldest of this.#cache.keys()) {
      if (this.#cache.size <= MAX_CACHED && this.#cachedLength <= MAX_TOTAL_LENGTH) break;
      this.#drop(oldest);
    }
  }

  #drop(key: string): void {
    this.#cachedLength -= this.#cache.get(key)?.length ?? 0;
    this.#cache.delete(key);
  }

  #serialOf(content: Content): number {
    const serial = this.#serials.get(content) ?? ++this.#lastSerial;
    this.#serials.set(content, serial);
    return serial;
  }
}

/** For `catch`: a schema that can't be parsed is an outcome, and anything else is an error. */
export function asOutcome(error: unknown): Refusal {
  if (error instanceof Refusal && error.kind === 'INVALID_SCHEMA') return error;
  throw error;
}
