/** What the tests of the file, HTTP and Elasticsearch connectors share. */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders, type RequestListener, type ServerResponse } from 'node:http';
import { createServer as createSecureServer, type ServerOptions } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { TestConnect, type TestConnectOptions } from 'flotilla/connect/testing';
import type { Duration } from 'flotilla/testing';
import { expect, onTestFinished } from 'vitest';
import { untilLosses } from '../connect/findings.ts';

export const TOLERANT = { 'errors.tolerance': 'all', 'errors.deadletterqueue.topic.name': 'dead' };

export interface Sent {
  readonly key?: string;
  readonly partition?: number;
  readonly value: string | null;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Starts a worker that closes with the test. Its connector is called `c`. */
export async function startConnect(options: TestConnectOptions) {
  const connect = await TestConnect.start({ defaults: { 'key.converter': 'StringConverter' }, ...options });
  onTestFinished(() => connect.close());
  const { cluster } = connect;
  const client = await cluster.client();
  const producer = client.producer();
  const topics = new Set<string>();
  const send = async (topic: string, records: readonly (Sent | string)[], partitions = 1) => {
    if (!topics.has(topic)) await client.admin.createTopic({ name: topic, partitions });
    topics.add(topic);
    await producer.sendBatch(
      topic,
      records.map((each) => (typeof each === 'string' ? { value: each } : each)),
    );
  };
  const until = (condition: () => unknown) => cluster.until(condition, '30s');
  const task = async () => (await connect.status('c')).tasks[0];
  /** Waits until a sink has no lag and these counts. A task reports them only now and then, so the clock first runs ahead. */
  const done = async (counts: object, within: Duration = '30s') => {
    let leaps = 0;
    await cluster.until(async () => {
      if (leaps++ < 12) await cluster.clock.advance(300);
      expect(await task()).toMatchObject({ ...counts, lag: 0 });
    }, within);
  };
  const values = async (topic: string) => (await cluster.records(topic)).map(({ value }) => value);
  const setState = async (state: 'RUNNING' | 'STOPPED') => {
    await connect.ask((all, call) => all.setState('c', state, call));
    await until(async () => (await connect.status('c')).connector.state === state);
  };
  const problems = async (config: Parameters<TestConnect['validate']>[0]) =>
    (await connect.validate(config)).problems.map(({ key, message }) => `${key}: ${message}`).join('\n');
  const losses = (...summaries: readonly (string | RegExp)[]) => untilLosses(cluster, ...summaries);
  return { connect, cluster, losses, send, until, task, done, values, setState, problems };
}

export function temporaryDirectory(): string {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-connect-')));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

export interface Received {
  readonly method: string;
  /** The path and the query, as they were sent. */
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** Starts a mock of a web server on 127.0.0.1. It closes with the test. */
export async function mockServer(answer: (request: Received, response: ServerResponse, count: number) => unknown, tls?: ServerOptions) {
  const requests: Received[] = [];
  const listener: RequestListener = (request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk) => chunks.push(chunk));
    request.on('end', () => {
      const { method = '', url = '', headers } = request;
      const bytes = Buffer.concat(chunks);
      const received = { method, url, headers, body: String(headers['content-encoding'] === 'gzip' ? gunzipSync(bytes) : bytes) };
      answer(received, response, requests.push(received));
    });
  };
  const server = tls === undefined ? createServer(listener) : createSecureServer(tls, listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  return { url: `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${port}`, port, requests, server };
}
