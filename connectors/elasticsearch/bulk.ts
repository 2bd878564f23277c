/** Sends actions with `_bulk`, which answers 200 with a result for each. */
import { ConnectorError, DataError, OutageError, type SinkContext } from 'flotilla/connect';
import type { Action } from './action.ts';
import type { Indices } from './indices.ts';
import { isPassing, reasonOf, type Server, type ServerError } from './server.ts';
import { type Config, MAX_REQUEST_BYTES } from './settings.ts';

export interface Cluster {
  readonly server: Server;
  readonly indices: Indices;
}

interface Result {
  readonly status: number;
  readonly error?: ServerError;
}

const PATH = '/_bulk?filter_path=items.*.status,items.*.error.type,items.*.error.reason';
const NO_INDEX = 'index_not_found_exception';
const CURRENT_VERSION = /current version \[(\d+)\] is higher/;

function retrying<Done>({ config, retry }: SinkContext<Config>, work: () => Promise<Done>): Promise<Done> {
  return retry(work, { backoffMs: Math.max(1, config['retry.backoff.ms']) });
}

/** Resolves once each action is done or given up. Requests go one after another, which keeps the changes to a document in order. */
export async function sendAll(context: SinkContext<Config>, cluster: Cluster, actions: readonly Action[]): Promise<void> {
  const given = context.config['bulk.size.bytes'];
  const limit = given < 0 ? MAX_REQUEST_BYTES : Math.min(given, MAX_REQUEST_BYTES);
  let [start, bytes] = [0, 0];
  for (const [at, { lines }] of actions.entries()) {
    const size = Buffer.byteLength(lines);
    if (bytes + size > limit && at > start) {
      await send(context, cluster, actions.slice(start, at));
      [start, bytes] = [at, 0];
    }
    bytes += size;
  }
  if (start < actions.length) await send(context, cluster, actions.slice(start));
}

async function send(context: SinkContext<Config>, cluster: Cluster, actions: readonly Action[]): Promise<void> {
  const { server, indices } = cluster;
  let pending = actions;
  const refusal = await retrying(context, async () => {
    await indices.prepare(pending);
    const { status, json, error, summary } = await server.request('POST', PATH, pending.map(({ lines }) => lines).join(''));
    if (status === 413 || (status === 400 && error !== undefined)) return summary;
    const items = Array.isArray(json?.['items']) ? json['items'] : [];
    const results = pending.map(({ verb }, at): Result => items[at]?.[verb]);
    if (status !== 200 || results.some((result) => typeof result?.status !== 'number'))
      throw new ConnectorError(`${summary}, and no result for each document. Check connection.url and the user's rights.`);
    for (const [at, { target }] of pending.entries()) if (results[at]?.error?.type === NO_INDEX) indices.forget(target.index);
    const { again, reason } = settle(context, pending, results);
    pending = again;
    if (again.length > 0) throw new OutageError(reason);
    return undefined;
  });
  if (refusal === undefined) return;
  // The request is too large, or one document has spoiled it. None of it was applied.
  const [only] = pending;
  if (only !== undefined && pending.length === 1) return refuse(context, only, `${refusal}.`);
  const half = pending.length >> 1;
  await send(context, cluster, pending.slice(0, half));
  await send(context, cluster, pending.slice(half));
}

/**
 * Returns the actions to send again. Those include the later changes to the same document even if they are done, so that the earlier
 * change does not end up on top.
 */
function settle(context: SinkContext<Config>, actions: readonly Action[], results: readonly Result[]) {
  const again: Action[] = [];
  const held = new Set<string>();
  const overtaken: Action[] = [];
  let reason = '';
  let versions: Set<string> | undefined;
  for (const [at, action] of actions.entries()) {
    const result = results[at] as Result;
    const outcome = outcomeOf(action, result);
    if (outcome === 'done' && held.size === 0) continue;
    const document = `${action.target.index}/${action.id}`;
    const what = `The index ${action.target.index} answered ${result.status} (${reasonOf(result.error)}).`;
    if (outcome === 'failed') throw new ConnectorError(`${what} Check the index and the user's rights, and restart the task.`);
    if (outcome === 'malformed') refuse(context, action, what);
    else if (outcome === 'again' || held.has(document)) {
      again.push(action);
      reason ||= what;
      if (action.id !== undefined) held.add(document);
    } else if (outcome === 'conflict') {
      // If the document has a version from this very request, then the request is a repeat.
      versions ??= new Set(actions.map(({ target, id, version }) => `${target.index}/${id}/${version}`));
      if (!versions.has(`${document}/${CURRENT_VERSION.exec(result.error?.reason ?? '')?.[1]}`)) overtaken.push(action);
    }
  }
  if (overtaken.length > 0) reportOvertaken(context, overtaken);
  return { again, reason };
}

function outcomeOf({ verb, version }: Action, { status, error }: Result): 'done' | 'again' | 'conflict' | 'malformed' | 'failed' {
  if ((status >= 200 && status < 300) || (status === 404 && verb === 'delete')) return 'done';
  if (isPassing(status, error) || error?.type === NO_INDEX) return 'again';
  if (status === 409 && verb === 'create') return 'done';
  if (status === 409) return version === undefined ? 'again' : 'conflict';
  // `validation_exception` says that the cluster has too many shards for a new index.
  return status === 400 && error?.type !== 'validation_exception' ? 'malformed' : 'failed';
}

function refuse(context: SinkContext<Config>, { record }: Action, message: string): void {
  const giveUp = context.config['behavior.on.malformed.documents'] === 'fail' ? context.reject : context.skip;
  giveUp(record, new DataError(message));
}

/** That is harmless in a replay. But if one id comes from several partitions, or a topic was made anew, updates are being lost. */
function reportOvertaken({ config, log, reject, skip }: SinkContext<Config>, actions: readonly Action[]): void {
  const behavior = config['behavior.on.version.conflict'];
  const reason = 'The document has a higher version. Unless this is a replay, set use.external.versions=false or external.version.header.';
  if (behavior === 'warn') log.warn('connect.version-conflict', { records: actions.length, first: actions[0]?.record.origin, reason });
  else if (behavior !== 'ignore') for (const { record } of actions) (behavior === 'fail' ? reject : skip)(record, new DataError(reason));
}
