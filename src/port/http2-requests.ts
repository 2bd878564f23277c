/** HTTP/2 connections belong to gRPC, but browsers and proxies also send ordinary requests on them. This is how those reach HTTP. */
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';

export interface Http2Connection {
  readonly socket: Socket;
  /** HTTP uses the connection, and limits how long it may be idle. */
  claim(): void;
  /** HTTP has not used it for a while. It is closed unless it also carries calls. */
  release(): void;
}

/** Serves a request that is not a gRPC call. */
export type Http2Requests = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders, connection: Http2Connection) => void;
