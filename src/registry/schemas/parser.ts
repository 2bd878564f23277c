/** Parses schemas when they are first needed, and keeps the most recently used. */
import type { Clock, Scheduler } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import { loadFormat } from '../../schema/formats.ts';
import { type SchemaSource, schemaTypes } from '../../schema/types.ts';
import { MAX_LENGTH_ON_LOOP, type SchemaWorker } from '../../schema/worker-requests.ts';
import { Refusal } from '../errors.ts';
import type { RegistryState, Version } from '../log/state.ts';
import type { Content } from './content.ts';
import { MAX_TOTAL_LENGTH, type ResolvedReferences, resolve } from './references.ts';
import { ValidatedSchema } from './validated.ts';

const MAX_CACHED = 1_000;
/** After this much continuous work, yield to Raft and other requests. */
const SLICE_MS = 10;

/** The last serial number given to a parsed schema. All parsers share it, because they may share a worker that caches by it. */
let lastValidated = 0;

/** A cached result of parsing a schema. `length` is the size that counts against the cache's limit. */
interface CachedSchema {
  readonly outcome: Promise<ValidatedSchema | Refusal>;
  readonly length: number;
}

export class Parser {
  readonly #environment: Clock & Scheduler;
  readonly #worker: SchemaWorker | undefined;
  /** The parsed schemas and refusals by cache key, least recently used first. */
  readonly #cache = new Map<string, CachedSchema>();
  /** A serial number for each stored schema. The cache keys contain these numbers instead of the schemas' texts. */
  readonly #serials = new WeakMap<Content, number>();
  #lastSerial = 0;
  #cachedLength = 0;
  #busyMs = 0;

  /** `worker` is a thread that parses large schemas. Without it, all schemas are parsed on the event loop. */
  constructor(environment: Clock & Scheduler, worker?: SchemaWorker) {
    this.#worker = worker;
    this.#environment = environment;
  }

  /** Parses a stored version with its references. Throws an INVALID_SCHEMA Refusal. */
  async stored(state: RegistryState, { content, context }: Version): Promise<ValidatedSchema> {
    return this.#parse(content, resolve(state, content, context), String(this.#serialOf(content)));
  }

  /** Parses a schema that a caller has sent. Throws an INVALID_SCHEMA Refusal. */
  posted(content: Content, resolved: ResolvedReferences): Promise<ValidatedSchema> {
    return this.#parse(content, resolved, JSON.stringify([content.schemaType, content.references]) + content.schema);
  }

  /** Runs a task, first yielding to the event loop if that is due. Converts a format's INVALID_SCHEMA into a Refusal. */
  async work<T>(task: () => T): Promise<T> {
    if (this.#busyMs > SLICE_MS) {
      await new Promise<void>((resume) => this.#environment.nextTurn(resume));
      this.#busyMs = 0;
    }
    const startedAt = this.#environment.monotonicMs();
    try {
      return task();
    } catch (error) {
      if (error instanceof FlotillaError) throw new Refusal('INVALID_SCHEMA', `The schema is not valid. ${error.message}`);
      throw error;
    } finally {
      this.#busyMs += this.#environment.monotonicMs() - startedAt;
    }
  }

  async #parse({ schemaType }: Content, { source, all, links, length }: ResolvedReferences, own: string): Promise<ValidatedSchema> {
    const key = `${all.map(({ content }) => this.#serialOf(content)).join()} ${links.join()} ${own}`;
    const outcome = this.#cache.get(key)?.outcome ?? this.#validate(schemaType, source, length).catch(asOutcome);
    this.#keep(key, { outcome, length: Math.max(length, key.length) });
    const examined = await outcome.catch((error: unknown) => {
      // Does not cache a failure of the worker, which says nothing about the schema.
      this.#drop(key);
      throw error;
    });
    if (examined instanceof Refusal) throw examined;
    return examined;
  }

  async #validate(schemaType: string, source: SchemaSource, length: number): Promise<ValidatedSchema> {
    const type = schemaTypes.find((each) => each === schemaType);
    if (type === undefined) throw new Refusal('INVALID_SCHEMA', `Flotilla cannot parse schemas of the type ${quoted(schemaType)}.`);
    const worker = length > MAX_LENGTH_ON_LOOP ? this.#worker : undefined;
    return ValidatedSchema.of({
      format: await loadFormat(type),
      serial: ++lastValidated,
      source,
      length,
      work: (task) => this.work(task),
      worker: worker && { request: (request) => worker.request(request).catch(asRefusal) },
    });
  }

  #keep(key: string, cached: CachedSchema): void {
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
    return this.#serials.getOrInsertComputed(content, () => ++this.#lastSerial);
  }
}

function asRefusal(error: unknown): never {
  if (!(error instanceof FlotillaError && error.code === 'INVALID_SCHEMA')) throw error;
  throw new Refusal('INVALID_SCHEMA', `The schema is not valid. ${error.message}`);
}

/** A `catch` handler that returns the Refusal for an unparsable schema and rethrows any other error. */
export function asOutcome(error: unknown): Refusal {
  if (error instanceof Refusal && error.kind === 'INVALID_SCHEMA') return error;
  throw error;
}
