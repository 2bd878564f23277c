/** What is answered over HTTP, by path. */
import type { OutgoingHttpHeaders } from 'node:http';
import type { Readable } from 'node:stream';

/** JSON, or what `content` is. */
export type HttpAnswer =
  | { readonly status: number; readonly body: unknown; readonly headers?: OutgoingHttpHeaders }
  | { readonly status: number; readonly content: HttpContent };

export interface HttpContent {
  /** Its media type. */
  readonly type: string;
  readonly data: string | Readable;
  /** Given: a browser saves it under this name. */
  readonly fileName?: string;
}

export interface HttpRequest {
  readonly query: URLSearchParams;
  /** What the caller took this host for, without the port. */
  readonly host: string;
  /** The address that it calls from, and the subject of its verified certificate. */
  readonly caller: { readonly host: string; readonly certificate: string | undefined };
  readonly authorization: string | undefined;
  /** Aborts when nobody waits for the answer any more. */
  readonly signal: AbortSignal;
}

export type HttpRoute = (request: HttpRequest) => HttpAnswer | Promise<HttpAnswer>;

export type HttpRoutes = Readonly<Record<string, HttpRoute>>;

export function refusal(status: number, error: string): HttpAnswer {
  return { status, body: { error } };
}
