/** A REST API client for tests. It checks every response against the OpenAPI description that the broker serves. */
import { Ajv2020, type ValidateFunction } from 'ajv/dist/2020.js';
import type { JsonSchema, OpenApiDocument, Operation } from '../../../src/http/api/openapi.ts';

export interface ApiResponse<Body> {
  readonly status: number;
  readonly headers: Headers;
  /** Parsed JSON, or else text. Undefined if the body is empty. */
  readonly body: Body;
}

type HeaderValues = Readonly<Record<string, string>>;

/** An answer with a status of 400 or above. It has the fields of the body, so `rejects.toMatchObject({ status, code })` works. */
export class ApiError extends Error {
  readonly status: number;

  constructor(status: number, body: unknown) {
    super(JSON.stringify(body));
    this.status = status;
    Object.assign(this, body);
  }
}

const ajv = new Ajv2020({ strict: false, validateFormats: false, validateSchema: false, code: { optimize: false } });
const validators = new Map<string, ValidateFunction>();
let served: OpenApiDocument | undefined;

/** The ids of the operations that have answered with success in this test file. */
export const succeeded = new Set<string>();

export class ApiClient {
  readonly url: string;
  readonly #headers: HeaderValues;

  /** `headers` go with every request: `basic('alice', 'secret')`. */
  constructor(url: string, headers: HeaderValues = {}) {
    this.url = url;
    this.#headers = headers;
  }

  /** These five resolve with the body, and reject with an {@link ApiError}. */
  get = <Body = unknown>(path: string) => this.#body<Body>('GET', path);
  delete = <Body = unknown>(path: string) => this.#body<Body>('DELETE', path);
  post = <Body = unknown>(path: string, body?: unknown) => this.#body<Body>('POST', path, body);
  put = <Body = unknown>(path: string, body?: unknown) => this.#body<Body>('PUT', path, body);
  patch = <Body = unknown>(path: string, body?: unknown) => this.#body<Body>('PATCH', path, body);

  /** Sends `body` as JSON, and resolves whatever the status is. */
  async call<Body = unknown>(method: string, path: string, body?: unknown, headers: HeaderValues = {}): Promise<ApiResponse<Body>> {
    const json =
      body === undefined ? { headers } : { body: JSON.stringify(body), headers: { 'content-type': 'application/json', ...headers } };
    const response = await this.fetch(path, { method, ...json });
    const text = await response.text();
    const parsed: unknown = text === '' ? undefined : mediaTypeOf(response) === 'application/json' ? JSON.parse(text) : text;
    return { status: response.status, headers: response.headers, body: parsed as Body };
  }

  /** For other bodies and for streams. It checks the status, the media type and a JSON body, and leaves the body to be read. */
  async fetch(path: string, init: Omit<RequestInit, 'headers'> & { readonly headers?: HeaderValues } = {}): Promise<Response> {
    const response = await fetch(this.url + path, { ...init, headers: { ...this.#headers, ...init.headers } });
    const what = `${init.method ?? 'GET'} ${path}`;
    const operation = await this.#operation(init.method ?? 'GET', path);
    const errors = { default: { content: { 'application/json': { schema: await this.#errorShape(path) } } } };
    const responses: Readonly<Record<string, Pick<Operation['responses'][string], 'content'>>> = { ...operation?.responses, ...errors };
    const declared = responses[response.status >= 400 ? 'default' : response.status];
    const type = mediaTypeOf(response);
    if (declared === undefined) throw new Error(`${what}: the status ${response.status} is not described`);
    const content = declared.content?.[type];
    if (content === undefined && (type !== '' || declared.content !== undefined)) throw new Error(`${what}: '${type}' is not described`);
    // Confluent's streaming mode responds with several JSON values, one per line.
    const isLines = response.headers.get('content-length') === null && /^(?:\/kafka)?\/v3\//.test(path);
    if (content?.schema !== undefined) {
      const text = await response.clone().text();
      for (const each of isLines ? text.split('\n').filter(Boolean) : [text]) check(content.schema, JSON.parse(each), what);
    }
    if (response.ok && operation !== undefined) succeeded.add(operation.operationId);
    return response;
  }

  /** Checks a message that the broker sent on the WebSocket at `path`, and returns it. */
  async checkMessage<Message>(path: string, message: Message): Promise<Message> {
    const sends = (await this.#operation('GET', path))?.['x-websocket']?.sends;
    if (sends === undefined) throw new Error(`${path}: no messages are described`);
    check((message as { readonly type?: unknown }).type === 'error' ? await this.#errorShape(path) : sends, message, path);
    return message;
  }

  /** All brokers of a test file serve the same document, so a client that cannot log in uses the copy that an earlier client fetched. */
  async document(): Promise<OpenApiDocument> {
    if (served !== undefined) return served;
    const response = await fetch(`${this.url}/api/openapi.json`, { headers: this.#headers });
    if (!response.ok) throw new ApiError(response.status, await response.json());
    served = (await response.json()) as OpenApiDocument;
    return served;
  }

  async #body<Body>(method: string, path: string, sent?: unknown): Promise<Body> {
    const { status, body } = await this.call<Body>(method, path, sent);
    if (status >= 400) throw new ApiError(status, body);
    return body;
  }

  async #errorShape(path: string): Promise<JsonSchema> {
    return (await this.document()).components.schemas[path.startsWith('/api') ? 'Error' : 'ConfluentError']!;
  }

  /** If several templates match, the one with the most fixed characters wins. */
  async #operation(method: string, url: string): Promise<Operation | undefined> {
    const path = url.split('?')[0]!.replace(/^\/kafka(?=\/v3)/, '');
    const fixed = (template: string) => template.replaceAll(/\{\w+\}/g, '').length;
    return Object.entries((await this.document()).paths)
      .filter(([template]) => new RegExp(`^${template.replaceAll(/\{\w+\}/g, '[^/]+')}/?$`).test(path))
      .sort(([a], [b]) => fixed(b) - fixed(a))
      .flatMap(([, operations]) => operations[method.toLowerCase()] ?? [])[0];
  }
}

function mediaTypeOf(response: Response): string {
  return response.headers.get('content-type')?.split(';')[0] ?? '';
}

function check(schema: JsonSchema, value: unknown, what: string): void {
  const text = JSON.stringify(schema);
  const validate = validators.get(text) ?? ajv.compile(JSON.parse(text, closed));
  validators.set(text, validate);
  if (!validate(value)) throw new Error(`${what}: ${JSON.stringify(validate.errors)} in ${JSON.stringify(value).slice(0, 2_000)}`);
}

/** The description lets answers gain fields in later releases. This release must send none that it does not declare. */
function closed(_key: string, value: JsonSchema | null): unknown {
  return value?.type === 'object' && value.properties !== undefined ? { additionalProperties: false, ...value } : value;
}
