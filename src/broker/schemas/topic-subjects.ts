/** What the check of records asks the registry about a topic. */
import type { Environment } from '../../base/environment.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { FoundSchema, RegistryAccess, SchemaRegistry } from '../../registry/types.ts';
import { type SchemaName, subjectOf } from '../../schema/framing.ts';
import { within } from '../time/deadline.ts';

/** An answer that is older is renewed while it is used. Each renewal also brings the registry's deletions to this broker. */
const RENEW_MS = 1_000;
/** One that is older than this waits for its renewal, as long as the registry answers. */
const STALE_MS = 5_000;
const MAX_TOPICS = 100_000;

const EVERYTHING: RegistryAccess = { allows: () => true, refusal: () => undefined };

interface Known {
  hasKeySchema: boolean;
  askedMs: number;
}

export class TopicSubjects {
  readonly #registry: () => Promise<SchemaRegistry>;
  readonly #environment: Environment;
  readonly #known = new Map<string, Known>();

  constructor(registry: () => Promise<SchemaRegistry>, environment: Environment) {
    this.#registry = registry;
    this.#environment = environment;
  }

  /** Undefined: the schema is no version of the subject. */
  async find(name: SchemaName, subject: string, signal: AbortSignal): Promise<FoundSchema | undefined> {
    const registry = await this.#registry();
    const isOfSubject = (found: FoundSchema | undefined) => found?.versions.some((version) => version.subject === subject) === true;
    const known = await registry.find(name, subject, { signal });
    if (known === undefined || isOfSubject(known)) return known;
    // The same schema keeps its id under another subject, which this broker may not have read of yet.
    const fresh = await registry.find(name, subject, { signal, isFresh: true });
    return isOfSubject(fresh) ? fresh : undefined;
  }

  /** Keys are checked only in topics that have a schema for them. Errors: BROKER_NOT_AVAILABLE if the registry has never answered that. */
  async hasKeySchema(topic: string, signal: AbortSignal): Promise<boolean> {
    const nowMs = this.#environment.monotonicMs();
    const known = this.#known.get(topic);
    if (known === undefined) {
      const hasKeySchema = await this.#ask(topic, signal);
      if (this.#known.size >= MAX_TOPICS) this.#known.clear();
      this.#known.set(topic, { hasKeySchema, askedMs: nowMs });
      return hasKeySchema;
    }
    const ageMs = nowMs - known.askedMs;
    if (ageMs >= RENEW_MS) {
      known.askedMs = nowMs;
      const renewed = this.#renew(topic, known);
      if (ageMs >= STALE_MS) await renewed;
    }
    return known.hasKeySchema;
  }

  /** Producers go on by what is known while the registry's log has no leader. */
  async #renew(topic: string, known: Known): Promise<void> {
    const asked = within(this.#environment, RENEW_MS, undefined, 'asking the registry', (signal) => this.#ask(topic, signal));
    const answer = await asked.catch(() => undefined);
    if (answer !== undefined) known.hasKeySchema = answer;
  }

  async #ask(topic: string, signal: AbortSignal): Promise<boolean> {
    const request = { method: 'GET', url: `/subjects/${subjectOf(topic, 'key')}/versions`, body: '', acceptsUnknownProperties: false };
    const { status, body } = await (await this.#registry()).handle(request, EVERYTHING, signal);
    if (status === 200 || status === 404) return status === 200;
    throw new FlotillaError(
      'BROKER_NOT_AVAILABLE',
      `The records of ${topic} can't be checked, since the registry fails: ${body}. Try again.`,
    );
  }
}
