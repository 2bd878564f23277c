/** Types for the operational HTTP routes. */
import type { OutgoingHttpHeaders } from 'node:http';
import type { Readable, Writable } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';
import type { Logger } from '../base/environment.ts';
import type { Login } from '../broker/access/logins/logins.ts';
import type { BrokerConfig } from '../broker/config/config.ts';
import type { BrokerOperations } from '../broker/operations/broker-operations.ts';

/** The part of Node's `ServerResponse` that both versions of HTTP have. */
export interface HttpResponse extends Writable {
  shouldKeepAlive: boolean;
  readonly headersSent: boolean;
  setHeader(name: string, value: string): unknown;
  writeHead(status: number, headers: OutgoingHttpHeaders): this;
  flushHeaders(): void;
  addTrailers(trailers: OutgoingHttpHeaders): void;
}

/** A JSON body, or other `content`. */
export type HttpReply =
  | { readonly status: number; readonly body: unknown; readonly headers?: OutgoingHttpHeaders }
  | { readonly status: number; readonly content: HttpContent };

export interface HttpContent {
  /** Its media type. */
  readonly type: string;
  readonly data: string | Readable;
  /** If set, a browser saves the content under this name. */
  readonly fileName?: string;
}

export interface HttpRequest {
  readonly query: URLSearchParams;
  /** The host name that the caller used, without the port. */
  readonly host: string;
  /** The caller's address, and the subject of its verified certificate. */
  readonly caller: { readonly host: string; readonly certificate: string | undefined };
  readonly authorization: string | undefined;
  /** Aborts when the client no longer waits for the response. */
  readonly signal: AbortSignal;
}

export type HttpRoute = (request: HttpRequest) => HttpReply | Promise<HttpReply>;

export type HttpRoutes = Readonly<Record<string, HttpRoute>>;

/** What a listener needs for the console, the REST API and the schema registry. */
export interface SiteOptions {
  readonly listener: string;
  readonly config: Pick<BrokerConfig, 'http'>;
  readonly guard: {
    loginOf(listener: string, request: Pick<HttpRequest, 'caller' | 'authorization' | 'signal'>): Promise<Login>;
    challengesOf(listener: string): readonly string[];
  };
  /** Returns undefined until the broker serves clients. */
  readonly served: () => BrokerOperations | undefined;
  /** Ends the process after an invariant is violated. */
  readonly fatal: (error: Error) => void;
  /** Returns the options for a TLS connection to a worker. Default: Node's certificate authorities. */
  readonly workerTls?: (() => ConnectionOptions) | undefined;
  /** Set under `flotilla dev`, which starts a worker when this is called. */
  readonly needsWorker?: (() => void) | undefined;
}

export interface HttpOptions {
  readonly routes: HttpRoutes;
  /** If not set, only the routes are served. */
  readonly site?: SiteOptions | undefined;
  /** The machine's host names, besides its addresses. */
  readonly names: readonly string[];
  readonly log: Logger;
}

export function refusal(status: number, error: string): HttpReply {
  return { status, body: { error } };
}
