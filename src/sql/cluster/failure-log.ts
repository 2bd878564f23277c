/** What the workers say about lasting queries that have failed. A key is `APPLICATION/WORKER`, and its value is a `Failure` as JSON. */
import type { Producer } from '../../client/index.ts';
import type { LastingQuery } from '../catalog/catalog.ts';
import { FAILURES_TOPIC } from '../catalog/names.ts';
import type { QueryError } from './calls.ts';
import { LateLog } from './late-log.ts';
import type { Site } from './options.ts';

export interface Failure {
  readonly version: 1;
  readonly application: string;
  readonly revision: number;
  /** False once the query runs well again, or has stopped on this worker. */
  readonly isFailing: boolean;
  /** The newest first. There is at least one. */
  readonly errors: readonly QueryError[];
}

/** A failing query is tried again at least this often. */
export const MAX_RETRY_MS = 30_000;
/** So a failure that is this old comes from a worker that has died. */
const STALE_MS = 3 * MAX_RETRY_MS;
const MAX_ERRORS = 3;
const MAX_MESSAGE_CHARS = 2_000;

export class FailureLog extends LateLog<Failure> {
  readonly #site: Site;
  readonly #producer: Producer;
  #grouped = { version: 0, byApplication: new Map<string, Failure[]>() };

  constructor(site: Site) {
    super(site, FAILURES_TOPIC);
    this.#site = site;
    this.#producer = site.client.producer({ deliveryTimeoutMs: 10_000 });
  }

  /** One for each worker on which the query has ever failed. */
  of({ application }: LastingQuery): readonly Failure[] {
    if (this.#grouped.version !== this.version)
      this.#grouped = { version: this.version, byApplication: Map.groupBy(this.entries.values(), (failure) => failure.application) };
    return this.#grouped.byApplication.get(application) ?? [];
  }

  /** The workers on which the query is failing now. */
  failingOn(query: LastingQuery): string[] {
    return this.of(query).flatMap(({ isFailing, revision, errors: [last] }) => {
      const isCurrent = isFailing && revision === query.revision && this.#site.environment.wallMs() - (last?.atMs ?? 0) < STALE_MS;
      return isCurrent && last !== undefined ? last.worker : [];
    });
  }

  /** It never rejects, because the next retry reports again. */
  async failed({ application, revision }: LastingQuery, message: string): Promise<void> {
    const { workerId: worker, environment } = this.#site;
    const error = { worker, atMs: Math.floor(environment.wallMs()), message: message.slice(0, MAX_MESSAGE_CHARS) };
    const key = `${application}/${worker}`;
    const others = this.entries.get(key)?.errors.filter((each) => each.message !== error.message) ?? [];
    await this.#write(key, { version: 1, application, revision, isFailing: true, errors: [error, ...others].slice(0, MAX_ERRORS) });
  }

  /** Withdraws this worker's failure, if the log has one. It never rejects. */
  async recovered({ application }: LastingQuery): Promise<void> {
    const key = `${application}/${this.#site.workerId}`;
    const failure = this.entries.get(key);
    if (failure?.isFailing) await this.#write(key, { ...failure, isFailing: false });
  }

  async forget(keys: readonly string[]): Promise<void> {
    await Promise.all(keys.map((key) => this.#write(key, null)));
  }

  close(): Promise<void> {
    return this.#producer.close({ deadlineMs: 1_000 }).catch(() => {});
  }

  async #write(key: string, failure: Failure | null): Promise<void> {
    await this.#producer.send(FAILURES_TOPIC, { key, value: failure && JSON.stringify(failure) }).catch((error: unknown) => {
      this.#site.log.debug('sql.failure-unwritten', { key, error });
    });
  }
}
