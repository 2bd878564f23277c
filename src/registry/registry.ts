/** The registry of one broker. Any number of registries share one `_schemas`, without a leader. */
import { must } from '../base/assert.ts';
import { FlotillaError, messageOf } from '../base/errors.ts';
import type { SchemaName } from '../schema/framing.ts';
import type { SchemaWorker } from '../schema/worker-requests.ts';
import { Denial, RegistryAuthorizer } from './api/authorizer.ts';
import { type Call, ok } from './api/call.ts';
import { matchRoute } from './api/routes.ts';
import { Refusal } from './errors.ts';
import { Fields } from './fields.ts';
import { Reader, type ReaderOptions } from './log/reader.ts';
import type { RegistryState } from './log/state.ts';
import { Writer } from './log/writer.ts';
import { contextOf } from './names.ts';
import { findBorrowed, planSchemaRestore, readStoredState } from './restore.ts';
import { Matcher } from './schemas/matcher.ts';
import { Parser } from './schemas/parser.ts';
import { aliasTarget } from './settings.ts';
import type {
  FindOptions,
  FoundSchema,
  RegistryAccess,
  RegistryRequest,
  RegistryResponse,
  SchemaId,
  SchemaIdStore,
  SchemaRegistry,
  SchemaRestore,
} from './types.ts';

export interface RegistryOptions extends ReaderOptions {
  readonly clusterId: string;
  readonly ids: SchemaIdStore;
  /** Parses and compares large schemas in another thread. Default: the event loop does that. */
  readonly worker?: SchemaWorker | undefined;
}

/** The maximum length of a request's body, in UTF-16 code units. It leaves room for the longest schema with its quotes escaped. */
const MAX_BODY_LENGTH = 3_000_000;

export class Registry implements SchemaRegistry {
  readonly #options: RegistryOptions;
  readonly #reader: Reader;
  readonly #writer: Writer;
  readonly #parser: Parser;
  readonly #matcher: Matcher;

  constructor(options: RegistryOptions) {
    this.#options = options;
    this.#reader = new Reader(options);
    this.#writer = new Writer(options.log, options.ids, this.#reader, options.environment);
    this.#parser = new Parser(options.environment, options.worker);
    this.#matcher = new Matcher(this.#parser, options.md5);
  }

  async handle(request: RegistryRequest, access: RegistryAccess, signal: AbortSignal): Promise<RegistryResponse> {
    try {
      return await this.#handle(request, new RegistryAuthorizer(access), signal);
    } catch (error) {
      const missing = error instanceof Denial ? error.audit() : undefined;
      if (missing !== undefined) return new Refusal('FORBIDDEN', `${messageOf(error)}: ${missing.message}`).answer;
      if (error instanceof Refusal) return error.answer;
      if (error instanceof FlotillaError) return refusalFor(error).answer;
      throw error;
    }
  }

  async find(name: SchemaName, subject: string, { signal, isFresh }: FindOptions): Promise<FoundSchema | undefined> {
    const context = contextOf(subject);
    const query = async (state: RegistryState): Promise<FoundSchema | undefined> => {
      const all = [...('id' in name ? state.withId(context, name.id) : state.withGuid(name.guid))];
      const here = all.filter((version) => version.context === context);
      const first = here[0] ?? all[0];
      if (first === undefined) return undefined;
      const versions = here.filter((each) => !state.isDeleted(each)).map((each) => ({ subject: each.subject, version: each.version }));
      const examined = await this.#parser.stored(state, first);
      return {
        id: first.id,
        versions,
        isLarge: examined.isLarge,
        numbered: examined.numbered,
        get parsed() {
          return examined.parsed;
        },
      };
    };
    try {
      return await this.#reader.answer(isFresh ? 'fresh' : 'recent', signal, query);
    } catch (error) {
      throw error instanceof Refusal ? new FlotillaError('INVALID_SCHEMA', error.message) : error;
    }
  }

  async lastIds(signal: AbortSignal): Promise<{ readonly topicId: string; readonly ids: readonly SchemaId[] }> {
    const { state, position } = await this.#reader.end(signal);
    const ids = state.contextsWithIds().map((context) => ({ context, id: state.lastId(context) }));
    return { topicId: position.topicId, ids: ids.filter(({ id }) => id > 0) };
  }

  ambiguousIds(): readonly SchemaId[] {
    return this.#reader.known.ambiguousIds();
  }

  async restoreSchemas(restore: SchemaRestore, { validateOnly, signal }: { readonly validateOnly: boolean; readonly signal: AbortSignal }) {
    const stored = await readStoredState(restore.records, this.#options.md5);
    const borrowed = await findBorrowed(stored, restore);
    const decide = (live: RegistryState) => {
      const entries = planSchemaRestore(stored, live, restore, borrowed);
      const subjects = new Set(entries.flatMap((entry) => (entry.type === 'SCHEMA' ? entry.subject : [])));
      return { entries: validateOnly ? [] : entries, answer: [...subjects].sort() };
    };
    try {
      return await this.#writer.write(decide, 0, signal);
    } catch (error) {
      throw error instanceof Refusal ? new FlotillaError('BROKER_NOT_AVAILABLE', error.message) : error;
    }
  }

  async #handle(request: RegistryRequest, authorizer: RegistryAuthorizer, signal: AbortSignal): Promise<RegistryResponse> {
    const { endpoint, followsAlias, ...route } = matchRoute(request.method, request.url);
    const { freshness = 'known', fixed, read, write } = endpoint;
    if (fixed !== undefined) return ok(fixed(this.#options.clusterId));
    // Without the right on the subject, the caller may still read a version that its own schemas refer to.
    const isByReference = endpoint.servesReferences === true && !authorizer.mayRead(route.subject);
    const right = isByReference ? undefined : endpoint.right;
    if (right !== undefined) authorizer.require(right, route.subject);
    if (request.body.length > MAX_BODY_LENGTH)
      throw new Refusal('TOO_LARGE', `The body has ${request.body.length} characters. The limit is ${MAX_BODY_LENGTH}.`);
    const fields = request.method === 'POST' || request.method === 'PUT' ? Fields.parse(request.body) : new Fields({});
    const callOn = (state: RegistryState): Call => {
      const subject = followsAlias && !isByReference ? aliasTarget(state.configs, route.subject) : route.subject;
      if (right !== undefined && subject !== route.subject)
        authorizer.requireUnnamed(right, subject, 'the subject that this alias stands for');
      const { acceptsUnknownProperties } = request;
      const { md5, ids } = this.#options;
      return {
        ...route,
        subject,
        state,
        authorizer,
        body: fields,
        acceptsUnknownProperties,
        parser: this.#parser,
        matcher: this.#matcher,
        md5,
        ids,
      };
    };
    const answer = read && (await this.#reader.answer(freshness, signal, (state) => read(callOn(state))));
    if (answer !== undefined) return answer;
    const decide = must(write, 'an endpoint that does not answer writes');
    return this.#writer.write((state) => decide(callOn(state)), request.body.length, signal);
  }
}

/** Converts an error from the log or from a schema format. */
function refusalFor({ code, message }: FlotillaError): Refusal {
  if (code === 'INVALID_SCHEMA') return new Refusal(code, message);
  if (code === 'POLICY_VIOLATION') return new Refusal('NOT_PERMITTED', message);
  if (code === 'MESSAGE_TOO_LARGE') return new Refusal('TOO_LARGE', `The change is too large for the topic _schemas: ${message}`);
  if (code === 'THROTTLING_QUOTA_EXCEEDED') return new Refusal('TOO_MANY_WRITES', message);
  const isLate = code === 'REQUEST_TIMED_OUT' || code === 'ABORTED';
  return new Refusal(isLate ? 'TIMED_OUT' : 'STORE_FAILED', `The registry cannot use its store: ${message}`);
}
