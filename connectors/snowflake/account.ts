/**
 * A client for Snowflake: the SQL API for tables, and the REST API of Snowpipe Streaming for rows. Snowflake's library for Node is not
 * used, because it has no streaming, and contacts cloud metadata addresses when it is imported.
 */
import { createHash, createPublicKey } from 'node:crypto';
import {
  answerJson,
  answerText,
  ConnectorError,
  type Context,
  describeAnswer,
  type Findings,
  type HttpAnswer,
  type HttpRequest,
  LoginError,
  OutageError,
  retryAfterMs,
  type Schema,
} from 'flotilla/connect';
import { fractionColumnsOf, parseScales, type Scales } from './numbers.ts';
import { type Config, configWarnings, originOf, plainName, privateKeyOf } from './settings.ts';

export interface ChannelStatus {
  readonly channel_status_code?: string;
  readonly last_committed_offset_token?: string | null;
  /** The number of rejected rows. Opening a channel reports it as `rows_error_count`, and a status as `rows_errors`. */
  readonly rows_error_count?: number;
  readonly rows_errors?: number;
  readonly last_error_message?: string | null;
}

/** The host that receives rows, and the token for it. */
interface IngestLogin {
  readonly origin: string;
  readonly token: string;
}

/** How long a login's token or a row token is used. Both kinds last an hour at most. */
const TOKEN_MS = 30 * 60_000;
/** The timeout of a request. The SQL API answers 202 after 45 s. */
const TIMEOUT_MS = 60_000;
/** How long a table's columns are cached. Snowflake adds columns by itself. */
const COLUMNS_MS = 10_000;
const NO_SUCH_OBJECT = '002003';
/** The statuses that mean a channel is gone or invalid, or that its pipe has failed over to another server. */
const CHANNEL_LOST = [404, 409, 410];
const TEMPORARY_STATUSES = [408, 409, 410, 429];
/** Matches the definition of a pipe that loads files from a stage, and so accepts no rows. */
const FROM_STAGE = /\bFROM\s+'?@/i;

/** A client for one Snowflake account. It caches the login for rows until that expires or is refused, and the pipe of each table. */
export class Account {
  readonly place: string;
  readonly #context: Context<Config>;
  readonly #origin: string;
  /** The name of each prepared table's pipe, as it appears in URLs. */
  readonly #pipes = new Map<string, string>();
  /** The scales of the tables without a pipe of their own. Such a pipe may cast the fields. */
  readonly #scales = new Map<string, { readonly scales: Scales; readonly untilMs: number }>();
  #ingest: { readonly untilMs: number; readonly login: Promise<IngestLogin> } | undefined;

  constructor(context: Context<Config>) {
    this.#context = context;
    this.#origin = originOf(context.config['snowflake.url.name']) ?? '';
    this.place = `Snowflake at ${new URL(this.#origin).host}`;
  }

  async check(): Promise<Findings> {
    const { config } = this.#context;
    const schema = config['snowflake.schema.name'];
    await this.connect();
    if ((await this.#sql(`DESCRIBE SCHEMA ${this.#qualified()}`)) === undefined)
      return {
        problems: [{ key: 'snowflake.schema.name', message: `${this.place} shows this role no schema ${schema} in that database.` }],
      };
    return { warnings: configWarnings(config) };
  }

  /** Returns the host and the token for rows. */
  connect(): Promise<IngestLogin> {
    const nowMs = this.#context.clock.monotonicMs();
    if (this.#ingest === undefined || nowMs >= this.#ingest.untilMs) this.#ingest = { untilMs: nowMs + TOKEN_MS, login: this.#logIn() };
    return this.#ingest.login.catch((error: unknown) => {
      this.#ingest = undefined;
      throw error;
    });
  }

  /**
   * Creates the table if it is missing, and chooses the pipe through which rows are sent. That is the user's pipe with the table's name, if
   * there is a suitable one, or else the table's default pipe `TABLE-STREAMING`. `schema` is that of the first record.
   */
  async prepareTable(table: string, schema: Schema | undefined): Promise<void> {
    if (this.#pipes.has(table)) return;
    const name = `${this.#qualified()}.${quoted(table)}`;
    await this.#ensureTable(table, name, schema);
    const own = await this.#sql(`DESCRIBE PIPE ${name}`);
    const pipe = own === undefined || FROM_STAGE.test(own.join()) ? `${table}-STREAMING` : table;
    if (pipe !== table) this.#scales.set(table, { scales: new Map(), untilMs: Number.NEGATIVE_INFINITY });
    this.#pipes.set(table, plainName(table) === table ? pipe : encodeURIComponent(quoted(pipe).toWellFormed()));
  }

  /** Returns the scales of a prepared table's columns, as of a few seconds ago. */
  async scalesOf(table: string): Promise<Scales> {
    const known = this.#scales.get(table);
    const nowMs = this.#context.clock.monotonicMs();
    if (known === undefined || nowMs < known.untilMs) return known?.scales ?? new Map();
    const columns = await this.#sql(`DESCRIBE TABLE ${this.#qualified()}.${quoted(table)}`);
    const scales = parseScales(columns ?? []);
    this.#scales.set(table, { scales, untilMs: nowMs + COLUMNS_MS });
    return scales;
  }

  /** Creates a table if it is missing. It checks first, because a role may write to a table without the right to create one. */
  async #ensureTable(table: string, name: string, schema: Schema | undefined): Promise<void> {
    const { config, log } = this.#context;
    if ((await this.#sql(`DESCRIBE TABLE ${name}`)) !== undefined) return;
    const content = config['snowflake.enable.schematization'] ? fractionColumnsOf(schema) : ['RECORD_CONTENT VARIANT'];
    const columns = ['RECORD_METADATA VARIANT', ...content].join(', ');
    const created = await this.#sql(`CREATE TABLE IF NOT EXISTS ${name} (${columns}) ENABLE_SCHEMA_EVOLUTION = TRUE ERROR_LOGGING = TRUE`);
    if (created === undefined)
      throw new ConnectorError(`${this.place} shows this role no schema ${this.#qualified()}. Check snowflake.schema.name.`);
    log.info('snowflake.table-created', { table });
  }

  /** Opens a channel. That fences its previous writer, and drops the rows which that writer sent and Snowflake has not committed. */
  async openChannel(table: string, channel: string): Promise<{ next_continuation_token: string; channel_status: ChannelStatus }> {
    return this.#json(await this.#streaming('PUT', `${this.#pipeOf(table)}/channels/${channel}`, 'application/json', '{}'));
  }

  /** Returns the next continuation token, or undefined if the channel must be opened again. */
  async append(table: string, channel: string, query: Readonly<Record<string, string>>, rows: string): Promise<string | undefined> {
    const path = `data/${this.#pipeOf(table)}/channels/${channel}/rows?${new URLSearchParams(query)}`;
    const answer = await this.#streaming('POST', path, 'application/x-ndjson', rows);
    const isStale =
      CHANNEL_LOST.includes(answer.status) || (answer.status === 400 && /STALE_|REOPEN|INVALID_CHANNEL/.test(answerText(answer)));
    return isStale ? undefined : this.#json<{ next_continuation_token: string }>(answer).next_continuation_token;
  }

  /** Fetches the status of channels, by name. A channel that is gone has no entry. */
  async statuses(table: string, channels: readonly string[]): Promise<Readonly<Record<string, ChannelStatus | undefined>>> {
    const body = JSON.stringify({ channel_names: channels });
    const answer = await this.#streaming('POST', `${this.#pipeOf(table)}:bulk-channel-status`, 'application/json', body);
    if (CHANNEL_LOST.includes(answer.status)) return {};
    return this.#json<{ channel_statuses: Record<string, ChannelStatus> }>(answer).channel_statuses;
  }

  #qualified(): string {
    const { 'snowflake.database.name': database, 'snowflake.schema.name': schema } = this.#context.config;
    return `"${database}"."${schema}"`.toUpperCase();
  }

  #pipeOf(table: string): string {
    const { 'snowflake.database.name': database, 'snowflake.schema.name': schema } = this.#context.config;
    return `databases/${database.toUpperCase()}/schemas/${schema.toUpperCase()}/pipes/${this.#pipes.get(table)}`;
  }

  /** Returns the rows, or undefined if an object is missing or hidden. None of these statements needs a warehouse. */
  async #sql(statement: string): Promise<string[][] | undefined> {
    const role = this.#context.config['snowflake.role.name']?.toUpperCase();
    const answer = await this.#control('POST', '/api/v2/statements', 'application/json', JSON.stringify({ statement, role }));
    if (answer.status === 202) throw new OutageError(`${this.place} has not finished a statement yet.`);
    return answer.status === 422 && answerText(answer).includes(NO_SUCH_OBJECT) ? undefined : this.#json<{ data: string[][] }>(answer).data;
  }

  async #streaming(method: string, path: string, type: string, body: string, isRenewed = false): Promise<HttpAnswer> {
    const { origin, token } = await this.connect();
    const answer = await this.#send({ method, url: `${origin}/v2/streaming/${path}`, body }, token, { 'content-type': type });
    // The pipe's server has moved on a 410, or on a 404 without a body, which comes from a proxy. Snowflake's own 404 has a code.
    const hasMoved = answer.status === 410 || (answer.status === 404 && answer.body.length === 0);
    if (hasMoved) this.#ingest = undefined;
    if (hasMoved && answer.status === 404) throw new OutageError(`${this.place} cannot reach the server of a pipe.`);
    if (![401, 403].includes(answer.status) || isRenewed) return answer;
    this.#ingest = undefined;
    return this.#streaming(method, path, type, body, true);
  }

  async #logIn(): Promise<IngestLogin> {
    // Reads one value from a response that is either JSON or plain text. Snowflake's reference shows one form and its tutorial the other.
    const member = (answer: HttpAnswer, name: string) => {
      const text = answerText(this.#checked(answer)).trim();
      return text.startsWith('{') ? String(this.#json<Record<string, string>>(answer)[name]) : text;
    };
    const host = member(await this.#control('GET', '/v2/streaming/hostname'), 'hostname').replaceAll('_', '-');
    if (!/^[a-z\d.-]+(?::\d+)?$/i.test(host)) throw new ConnectorError(`${this.place} names no host for rows. Check snowflake.url.name.`);
    const role = this.#context.config['snowflake.role.name']?.toUpperCase();
    const scope = role ? `session:role:${role} ${host}` : host;
    const form = new URLSearchParams({ grant_type: 'urn:ietf:params:oauth:grant-type:jwt-bearer', scope });
    const answer = await this.#control('POST', '/oauth/token', 'application/x-www-form-urlencoded', String(form));
    // The previous request succeeded with the same private key, so a refusal here must be caused by the role.
    if (role && [400, 401, 403].includes(answer.status)) {
      const advice = `Grant the role ${role} to the user, or correct snowflake.role.name.`;
      throw new ConnectorError(`${this.place} answered ${describeAnswer(answer)}. ${advice}`, { key: 'snowflake.role.name' });
    }
    return { origin: `${new URL(this.#origin).protocol}//${host}`, token: member(answer, 'token') };
  }

  async #control(method: string, path: string, type?: string, body?: string): Promise<HttpAnswer> {
    const { SignJWT } = await import('jose');
    const { config, clock } = this.#context;
    const key = privateKeyOf(config);
    const { hostname } = new URL(this.#origin);
    // The JWT names the account without the region or cloud that may follow it in the host name.
    const user = `${hostname.split(hostname.includes('.global.') ? /[-.]/ : '.')[0]}.${config['snowflake.user.name']}`.toUpperCase();
    const fingerprint = createHash('sha256')
      .update(createPublicKey(key).export({ format: 'der', type: 'spki' }))
      .digest('base64');
    const iat = Math.floor(clock.wallMs() / 1_000);
    const claims = { iss: `${user}.SHA256:${fingerprint}`, sub: user, iat, exp: iat + TOKEN_MS / 1_000 };
    const token = await new SignJWT(claims).setProtectedHeader({ alg: 'RS256', typ: 'JWT' }).sign(key);
    const headers = { 'x-snowflake-authorization-token-type': 'KEYPAIR_JWT', ...(type && { 'content-type': type }) };
    return this.#send({ method, url: this.#origin + path, body }, token, headers);
  }

  #send(request: HttpRequest, token: string, headers: Readonly<Record<string, string>>): Promise<HttpAnswer> {
    const all = { ...headers, authorization: `Bearer ${token}`, accept: 'application/json', 'user-agent': 'Flotilla/1' };
    return this.#context.http({ ...request, headers: all, timeoutMs: TIMEOUT_MS });
  }

  #checked(answer: HttpAnswer): HttpAnswer {
    const { status } = answer;
    if (status < 300) return answer;
    const text = `${this.place} answered ${describeAnswer(answer)}.`;
    if (status >= 500 || TEMPORARY_STATUSES.includes(status))
      throw new OutageError(text, { retryAfterMs: retryAfterMs(answer, this.#context.clock.wallMs()) });
    if (status !== 401) throw new ConnectorError(`${text} Check the names, and the role's rights.`, { key: 'snowflake.url.name' });
    const advice = "Check snowflake.user.name, snowflake.private.key and the worker's clock.";
    throw new LoginError(`${text} ${advice}`, { key: 'snowflake.private.key' });
  }

  #json<Result>(answer: HttpAnswer): Result {
    const json = answerJson(this.#checked(answer));
    if (json === undefined) throw new OutageError(`${this.place} answered ${describeAnswer(answer)}, which is not JSON.`);
    return json as Result;
  }
}

function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
