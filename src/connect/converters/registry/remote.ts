/** Calls another schema registry through Confluent's REST API. */
import { FlotillaError } from '../../../base/errors.ts';
import { isObject } from '../../../base/json/exact.ts';
import type { RegisteredSchema, SchemaReference } from '../../../client/index.ts';
import type { SchemaType } from '../../../schema/types.ts';
import { utf8Bytes, utf8Of } from '../../../values/primitives.ts';
import { ConnectorError, DataError, isOutage, LoginError, OutageError } from '../../api/errors.ts';
import type { ConverterContext } from '../../api/plugin.ts';
import type { HttpAnswer } from '../../api/system.ts';
import type { RegistryConfig } from './keys.ts';

type SchemaIdentity = { readonly id: number; readonly version?: number };
type SchemaSpec = { readonly type: SchemaType; readonly schema: string; readonly references?: readonly SchemaReference[] };

/** The calls that a converter makes. Each throws SCHEMA_NOT_FOUND for a missing subject, version or id. */
export interface Registry {
  register(subject: string, spec: SchemaSpec, options: { readonly normalize: boolean }): Promise<SchemaIdentity>;
  lookUp(subject: string, spec: SchemaSpec, options: { readonly normalize?: boolean; readonly deleted?: boolean }): Promise<SchemaIdentity>;
  get(subject: string, options: { readonly version?: number; readonly deleted?: boolean }): Promise<RegisteredSchema & SchemaIdentity>;
  byId(id: number | string, options: { readonly subject?: string | undefined }): Promise<RegisteredSchema>;
}

type Query = Readonly<Record<string, string | boolean | undefined>>;
type Json = Readonly<Record<string, unknown>>;

const MEDIA_TYPE = 'application/vnd.schemaregistry.v1+json';
const MAX_ANSWER_BYTES = 16 << 20;
const MAX_MESSAGE = 2_000;
/** Confluent's error codes for a schema that is invalid or too large. */
const BAD_SCHEMA: readonly unknown[] = [42_201, 42_209];

export class RemoteRegistry implements Registry {
  readonly #config: RegistryConfig;
  readonly #context: ConverterContext;
  /** The registry's addresses, in the order to try. The one that answered last comes first. */
  #urls: readonly URL[];

  constructor(config: RegistryConfig, context: ConverterContext) {
    this.#config = config;
    this.#context = context;
    this.#urls = config['schema.registry.url'].map((url) => new URL(url));
  }

  async register(subject: string, spec: SchemaSpec, query: Query): Promise<SchemaIdentity> {
    return this.#identified(await this.#call(['subjects', subject, 'versions'], query, spec));
  }

  async lookUp(subject: string, spec: SchemaSpec, query: Query): Promise<SchemaIdentity> {
    return this.#identified(await this.#call(['subjects', subject], query, spec));
  }

  async get(subject: string, { version, deleted }: Parameters<Registry['get']>[1]): Promise<RegisteredSchema & SchemaIdentity> {
    const json = await this.#call(['subjects', subject, 'versions', version ?? 'latest'], { deleted });
    return { ...this.#schema(json), ...this.#identified(json) };
  }

  async byId(id: number | string, query: Query): Promise<RegisteredSchema> {
    return this.#schema(await this.#call(['schemas', typeof id === 'string' ? 'guids' : 'ids', id], query));
  }

  async #call(path: readonly (string | number)[], query: Query, spec?: SchemaSpec): Promise<Json> {
    // Refuses `.` and `..`, because a URL's path cannot contain them.
    if (path.includes('.') || path.includes('..')) throw new DataError('A subject cannot be called "." or "..".');
    const search = new URLSearchParams(
      Object.entries(query).flatMap(([name, value]): [string, string][] => (value ? [[name, `${value}`]] : [])),
    );
    const target = `/${path.map(encodeURIComponent).join('/')}${search.size === 0 ? '' : `?${search}`}`;
    const body = spec && JSON.stringify({ schemaType: spec.type, schema: spec.schema, references: spec.references ?? [] });
    let outage: unknown;
    for (const url of this.#urls) {
      try {
        const json = this.#jsonOf(url, await this.#send(url, target, body));
        this.#urls = [url, ...this.#urls.filter((each) => each !== url)];
        return json;
      } catch (error) {
        if (!isOutage(error) || this.#context.signal.aborted) throw error;
        outage = error;
      }
    }
    throw outage;
  }

  #send(url: URL, target: string, body: string | undefined): Promise<HttpAnswer> {
    const config = this.#config;
    const inUrl = url.username === '' ? undefined : `${decodeURIComponent(url.username)}:${decodeURIComponent(url.password)}`;
    const login = config['basic.auth.user.info']?.reveal() || inUrl;
    const token = config['bearer.auth.token']?.reveal();
    const authorization = token ? `Bearer ${token}` : login && `Basic ${utf8Bytes(login).toBase64()}`;
    const pem = {
      ca: config['schema.registry.ssl.truststore.certificates'],
      cert: config['schema.registry.ssl.keystore.certificate.chain'],
      key: config['schema.registry.ssl.keystore.key']?.reveal(),
      passphrase: config['schema.registry.ssl.key.password']?.reveal(),
    };
    const tls = Object.entries(pem).filter(([, text]) => text);
    return this.#context.http({
      url: url.origin + url.pathname.replace(/\/$/, '') + target,
      method: body === undefined ? 'GET' : 'POST',
      headers: { accept: MEDIA_TYPE, 'content-type': MEDIA_TYPE, ...config['request.header.'], ...(authorization && { authorization }) },
      body,
      connectTimeoutMs: config['http.connect.timeout.ms'],
      timeoutMs: config['http.read.timeout.ms'],
      maxBytes: MAX_ANSWER_BYTES,
      tls: tls.length === 0 ? undefined : Object.fromEntries(tls),
      signal: this.#context.signal,
    });
  }

  #jsonOf({ origin }: URL, { status, body }: HttpAnswer): Json {
    const json = objectIn(body);
    if (status === 200 && json !== undefined) return json;
    const reason = typeof json?.['message'] === 'string' ? `: ${json['message'].slice(0, MAX_MESSAGE)}` : '.';
    const answered = `The schema registry at ${origin} answered ${status}${reason}`;
    if (status === 408 || status === 429 || status >= 500) throw new OutageError(answered);
    if (status === 401 || status === 403)
      throw new LoginError(`${answered} Check ${this.#context.part}.converter.basic.auth.user.info and that user's rights.`);
    // Treat a 404 as a missing schema only if it has the registry's error code. Any other 404 means that the URL is wrong, and reporting
    // that as a bad record could skip every record.
    if (status === 404 && /^404\d\d$/.test(`${json?.['error_code']}`)) throw new FlotillaError('SCHEMA_NOT_FOUND', answered);
    if (status === 409 || BAD_SCHEMA.includes(json?.['error_code'])) throw new DataError(answered);
    if (status === 422) throw new ConnectorError(`${answered} Check the subject's name and its mode.`);
    throw this.#wrongAddress(answered);
  }

  #identified({ id, version }: Json): SchemaIdentity {
    if (typeof id !== 'number') throw this.#wrongAddress("The schema registry's answer has no id.");
    return typeof version === 'number' ? { id, version } : { id };
  }

  #schema({ schemaType, schema, references }: Json): RegisteredSchema {
    if (typeof schema !== 'string') throw this.#wrongAddress("The schema registry's answer has no schema.");
    return { type: (schemaType ?? 'AVRO') as SchemaType, schema, references: Array.isArray(references) ? references : [] };
  }

  #wrongAddress(what: string): ConnectorError {
    return new ConnectorError(`${what} Check ${this.#context.part}.converter.schema.registry.url.`);
  }
}

function objectIn(body: Uint8Array): Json | undefined {
  try {
    const json: unknown = JSON.parse(utf8Of(body));
    return isObject(json) ? json : undefined;
  } catch {
    return undefined;
  }
}
