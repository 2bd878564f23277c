/**
 * A mock of Snowflake, after its pages on the SQL API, key-pair logins and the REST API of Snowpipe Streaming. It knows the schema
 * `LOGS.GATEWAY`. Rows are committed only after a while, and a channel that is opened again loses those that are not.
 */
import { createHash, generateKeyPairSync, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { jwtVerify } from 'jose';

interface Table {
  /** The names and types of the columns of numbers that the table was created with. */
  readonly declared: readonly string[][];
  readonly lines: string[];
  /** The JSON type of each column. `object` is VARIANT, which takes everything. */
  readonly columns: Map<string, string>;
  /** By pipe and name. */
  readonly channels: Map<string, Channel>;
}

interface Channel {
  continuation: string;
  token: string | null;
  errors: number;
  lastError: string | null;
  pending: { readonly lines: readonly string[]; readonly token: string | null }[];
}

type Answer = readonly [status: number, body: unknown];

const MAX_BYTES = 4 << 20;
const COMMIT_MS = 150;
const SCHEMA = '"LOGS"."GATEWAY"';
const PIPE =
  /^\/v2\/streaming\/(data\/)?databases\/LOGS\/schemas\/GATEWAY\/pipes\/([^/:]+)(?::bulk-channel-status|\/channels\/(\w+)(?:\/rows)?)$/;
const MISSING: Answer = [422, { code: '002003', message: 'SQL compilation error: Object does not exist or not authorized.' }];

export const newKey = () => generateKeyPairSync('rsa', { modulusLength: 2_048 });

export class SnowflakeMock implements AsyncDisposable {
  readonly tables = new Map<string, Table>();
  /** The definitions of the user's own pipes. Each writes to the table of its name. */
  readonly pipes = new Map<string, string>();
  key = newKey();
  /** The role of each scoped token that is valid. The user has INGEST, and PUBLIC by default. */
  readonly tokens = new Map<string, string>();
  writingRole = 'PUBLIC';
  /** The answer to each call of a pipe. */
  refusal: Answer | undefined;
  #hasFailedOver = false;
  isCommitting = true;
  /** Replaces the answers to the next appends, which are carried out nevertheless. */
  readonly spoiled: Answer[] = [];
  readonly #timer = setInterval(() => this.#commit(), COMMIT_MS);
  readonly #server = createServer(async (request, response) => {
    const [status, body] = await text(request).then(
      (given) => this.#answer(request, given),
      (): Answer => [400, {}],
    );
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  });

  static async start(): Promise<SnowflakeMock> {
    const mock = new SnowflakeMock();
    await once(mock.#server.listen(0, '127.0.0.1'), 'listening');
    return mock;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  configAt(port = this.port) {
    return {
      'snowflake.url.name': `http://127.0.0.1:${port}`,
      'snowflake.user.name': 'flotilla',
      'snowflake.database.name': 'logs',
      'snowflake.schema.name': 'gateway',
      'snowflake.private.key': String(this.key.privateKey.export({ type: 'pkcs8', format: 'pem' })),
    };
  }

  linesOf(table: string): readonly string[] {
    return this.tables.get(table)?.lines ?? [];
  }

  /** The pipes lose their uncommitted rows, and answer 410 until the client asks for the host again. */
  failOver(): void {
    this.#hasFailedOver = true;
    for (const { channels } of this.tables.values()) for (const channel of channels.values()) channel.pending = [];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    clearInterval(this.#timer);
    this.#server.close().closeAllConnections();
  }

  async #answer({ method, url = '', headers }: IncomingMessage, body: string): Promise<Answer> {
    const { pathname, searchParams } = new URL(url, 'http://mock');
    const bearer = headers.authorization?.replace('Bearer ', '') ?? '';
    const [isPipe, isData, given = '', channel] = PIPE.exec(decodeURIComponent(pathname)) ?? [];
    if (isPipe ? !this.tokens.has(bearer) : !(await this.#isLogin(bearer)))
      return [401, { code: '390144', message: 'JWT token is invalid.' }];
    if (!isPipe) return this.#control(`${method} ${pathname}`, headers.host ?? '', body);
    if (this.#hasFailedOver) return [410, 'Gone'];
    if (this.refusal !== undefined) return this.refusal;
    const pipe = given.startsWith('"') ? given.slice(1, -1) : given.toUpperCase();
    const table = this.pipes.get(pipe)?.includes('STREAMING') ? pipe : /^(.*)-STREAMING$/.exec(pipe)?.[1];
    const { channels } = this.tables.get(table ?? '') ?? {};
    if (channels === undefined || this.tokens.get(bearer) !== this.writingRole)
      return [404, { code: 'ERR_PIPE_DOES_NOT_EXIST_OR_NOT_AUTHORIZED' }];
    const find = (name: string) => channels.get(`${pipe} ${name}`);
    if (channel === undefined) {
      const known = (JSON.parse(body).channel_names as string[]).filter(find);
      return [200, { channel_statuses: Object.fromEntries(known.map((name) => [name, statusOf(find(name), 'rows_errors')])) }];
    }
    if (isData) return this.#append(find(channel), searchParams, body);
    const opened = { token: null, errors: 0, lastError: null, ...find(channel), continuation: randomUUID(), pending: [] };
    channels.set(`${pipe} ${channel}`, opened);
    return [200, { next_continuation_token: opened.continuation, channel_status: statusOf(opened, 'rows_error_count') }];
  }

  async #isLogin(token: string): Promise<boolean> {
    const { publicKey } = this.key;
    const fingerprint = createHash('sha256')
      .update(publicKey.export({ type: 'spki', format: 'der' }))
      .digest('base64');
    // The clock of a test's cluster runs ahead.
    const expected = { subject: '127.FLOTILLA', issuer: `127.FLOTILLA.SHA256:${fingerprint}`, clockTolerance: '10 years' };
    return jwtVerify(token, publicKey, expected).then(
      ({ payload: { iat = 0, exp = Number.NaN } }) => exp - iat <= 3_600,
      () => false,
    );
  }

  #control(request: string, host: string, body: string): Answer {
    if (request === 'GET /v2/streaming/hostname') {
      this.#hasFailedOver = false;
      return [200, { hostname: host }];
    }
    if (request === 'POST /api/v2/statements') return this.#run(JSON.parse(body).statement);
    const [, role = 'PUBLIC', scope] = /^(?:session:role:(\w+) )?(.*)$/.exec(new URLSearchParams(body).get('scope') ?? '') ?? [];
    if (request !== 'POST /oauth/token' || scope !== host) return [404, {}];
    if (role !== 'PUBLIC' && role !== 'INGEST') return [400, { error: 'invalid_scope' }];
    const token = randomUUID();
    this.tokens.set(token, role);
    return [200, { token }];
  }

  #run(statement: string): Answer {
    const [, verb, schema, name = ''] =
      /^(DESCRIBE \w+|CREATE TABLE IF NOT EXISTS|DROP TABLE IF EXISTS|SELECT id FROM) ("\w+"\."\w+")(?:\."([^"]+)")?/.exec(statement) ?? [];
    if (verb === undefined) return [422, { code: '001003', message: 'SQL compilation error: syntax error' }];
    if (schema !== SCHEMA || (verb === 'DESCRIBE TABLE' && !this.tables.has(name))) return MISSING;
    if (verb === 'DESCRIBE PIPE')
      return this.pipes.has(name) ? [200, { data: [['', name, 'LOGS', 'GATEWAY', this.pipes.get(name)]] }] : MISSING;
    const columns = new Map(Array.from(statement.matchAll(/(\w+) VARIANT/g), ([, column = '']) => [column, 'object']));
    const declared = Array.from(statement.matchAll(/"(\w+)" (DOUBLE|NUMBER\(\d+, \d+\))/g), ([, column = '', type = '']) => [
      column,
      type.replace(' ', ''),
    ]);
    if (verb.startsWith('CREATE') && !this.tables.has(name)) this.tables.set(name, { lines: [], columns, declared, channels: new Map() });
    if (verb === 'DESCRIBE TABLE') return [200, { data: this.tables.get(name)?.declared }];
    if (verb.startsWith('DROP')) this.tables.delete(name);
    return [200, { data: verb.startsWith('SELECT') ? this.linesOf(name).map((line) => [String(JSON.parse(line).id)]) : [] }];
  }

  #append(channel: Channel | undefined, query: URLSearchParams, body: string): Answer {
    if (channel === undefined) return [404, { code: 'ERR_CHANNEL_DOES_NOT_EXIST_OR_IS_NOT_AUTHORIZED' }];
    if (Buffer.byteLength(body) > MAX_BYTES) return [413, { code: 'ERR_REQUEST_TOO_LARGE' }];
    if (query.get('continuationToken') !== channel.continuation) return [400, { code: 'STALE_CONTINUATION_TOKEN_SEQUENCER' }];
    channel.pending.push({ lines: body.split('\n').filter(Boolean), token: query.get('endOffsetToken') });
    channel.continuation = randomUUID();
    return this.spoiled.shift() ?? [200, { next_continuation_token: channel.continuation }];
  }

  #commit(): void {
    for (const table of this.isCommitting ? this.tables.values() : [])
      for (const channel of table.channels.values())
        for (const { lines, token } of channel.pending.splice(0)) {
          for (const line of lines) store(table, channel, line);
          channel.token = token;
        }
  }
}

function store({ columns, lines }: Table, channel: Channel, line: string): void {
  const cells = Object.entries(JSON.parse(line)).flatMap(([name, value]) =>
    value === null ? [] : [[name.toUpperCase(), typeof value] as const],
  );
  const mismatch = cells.find(([name, type]) => columns.get(name) === 'number' && type !== 'number');
  if (mismatch !== undefined) {
    channel.errors = channel.errors + 1;
    channel.lastError = `Failed to cast variant value to NUMBER: ${mismatch[0]}`;
  } else {
    for (const [name, type] of cells) if (!columns.has(name)) columns.set(name, type);
    lines.push(line);
  }
}

function statusOf(channel: Channel | undefined, errors: string) {
  return {
    channel_status_code: 'SUCCESS',
    last_committed_offset_token: channel?.token,
    [errors]: channel?.errors,
    last_error_message: channel?.lastError,
  };
}
