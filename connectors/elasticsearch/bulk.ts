/** Sends actions with the `_bulk` API, whose response has status 200 and a separate result for each action. */
import { ConnectorError, DataError, OutageError, type SinkContext } from 'flotilla/connect';
import { type BulkAction, formatAction, pathOf } from './action.ts';
import type { ActionOutcome, Conflicts } from './conflicts.ts';
import type { CopyMappings } from './copy-mappings.ts';
import type { Indices } from './indices.ts';
import type { PositionIds } from './position-ids.ts';
import { type Answer, type BulkItemResult, blamesDocument, isTemporary, reasonOf, type Server } from './server.ts';
import { type Config, MAX_REQUEST_BYTES } from './settings.ts';

/**
 * What a sink task uses to write documents: the client, the creators of indices and mappings, the builder of document ids from offsets, and
 * the resolver of version conflicts.
 */
export interface SinkState {
  readonly server: Server;
  readonly indices: Indices;
  readonly mappings: CopyMappings;
  readonly positionIds: PositionIds;
  readonly conflicts: Conflicts;
}

const FIELDS = ['status', 'error.type', 'error.reason', 'error.index', 'error.header.processor_type'];
const PATH = `/_bulk?filter_path=${FIELDS.map((field) => `items.*.${field}`).join()}`;
const NO_INDEX = 'index_not_found_exception';
const ADVICE = "Check the index and the user's rights, and restart the task.";

function retrying<Done>({ config, retry }: SinkContext<Config>, work: () => Promise<Done>): Promise<Done> {
  return retry(work, { backoffMs: Math.max(1, config['retry.backoff.ms']) });
}

/** Sends actions until each is stored or rejected. Requests go one after another, which keeps the changes to a document in order. */
export async function sendAll(context: SinkContext<Config>, cluster: SinkState, actions: readonly BulkAction[]): Promise<void> {
  const given = context.config['bulk.size.bytes'];
  const limit = given < 0 ? MAX_REQUEST_BYTES : Math.min(given, MAX_REQUEST_BYTES);
  let start = 0;
  let bytes = 0;
  for (const [at, action] of actions.entries()) {
    const size = Buffer.byteLength(formatAction(action));
    if (bytes + size > limit && at > start) {
      await send(context, cluster, actions.slice(start, at));
      start = at;
      bytes = 0;
    }
    bytes += size;
  }
  if (start < actions.length) await send(context, cluster, actions.slice(start));
}

async function send(context: SinkContext<Config>, cluster: SinkState, actions: readonly BulkAction[]): Promise<void> {
  const { server, indices, mappings, positionIds } = cluster;
  let pending = actions;
  const refusal = await retrying(context, async () => {
    for (let isFirst = true; ; isFirst = false) {
      await indices.prepare(pending);
      await mappings.prepare(pending);
      pending = await positionIds.separate(pending);
      // Stop if the partition was reassigned. A retry with a raised version could overwrite what the partition's new task has written.
      if (context.isStale()) throw new OutageError('A partition has moved to another task.');
      const answer = await server.request('POST', PATH, pending.map(formatAction).join(''));
      if (answer.status === 413 || (answer.status === 400 && answer.error !== undefined)) return answer;
      const answers = answersOf(pending, answer);
      pending = await settle(context, cluster, answers);
      if (pending.length === 0) return undefined;
      // After the first attempt, the actions that were rewritten to resolve a conflict are sent at once. Any other retry waits with
      // back-off.
      const cause = answers.find(({ outcome }) => outcome === 'again' || (outcome === 'conflict' && !isFirst));
      if (cause !== undefined) throw new OutageError(describe(cause));
    }
  });
  if (refusal === undefined) return;
  // The request is too large, or one document made it fail, and none of it was applied. Halve it until that document is alone.
  const [only] = pending;
  if (only !== undefined && pending.length === 1) {
    if (refusal.status === 413 || blamesDocument(refusal.error)) return refuse(context, only, `${refusal.summary}.`);
    throw new ConnectorError(`${refusal.summary}. ${ADVICE}`);
  }
  const half = pending.length >> 1;
  await send(context, cluster, pending.slice(0, half));
  await send(context, cluster, pending.slice(half));
}

function answersOf(actions: readonly BulkAction[], { status, json, summary }: Answer): ActionOutcome[] {
  const items = Array.isArray(json?.['items']) ? json['items'] : [];
  return actions.map((action, at) => {
    const result: BulkItemResult | undefined = items[at]?.[action.verb];
    if (status !== 200 || typeof result?.status !== 'number')
      throw new ConnectorError(`${summary}, and no result for each document. Check connection.url and the user's rights.`);
    return { action, status: result.status, error: result.error, outcome: outcomeOf(action, result) };
  });
}

/**
 * Handles the results, and returns the actions to send again. Those include later changes to the same document even if they succeeded, so
 * that the earlier change does not overwrite them.
 */
async function settle(context: SinkContext<Config>, cluster: SinkState, answers: readonly ActionOutcome[]): Promise<BulkAction[]> {
  const replacements = await cluster.conflicts.resolve(answers);
  const again: BulkAction[] = [];
  const held = new Set<string>();
  for (const answer of answers) {
    const { action, outcome, error } = answer;
    cluster.positionIds.observe(action, answer);
    if (error?.type === NO_INDEX) for (const cache of [cluster.indices, cluster.mappings]) cache.forget(action.target.index);
    if (outcome === 'done' && held.size === 0) continue;
    if (outcome === 'failed') throw new ConnectorError(`${describe(answer)} ${ADVICE}`);
    if (outcome === 'malformed') refuse(context, action, describe(answer));
    else if (outcome === 'again' || replacements.has(action) || held.has(pathOf(action))) {
      again.push(replacements.get(action) ?? action);
      if (action.id !== undefined && action.verb !== 'create') held.add(pathOf(action));
    }
  }
  return again;
}

function outcomeOf({ verb, version }: BulkAction, { status, error }: BulkItemResult): ActionOutcome['outcome'] {
  if ((status >= 200 && status < 300) || (status === 404 && verb === 'delete' && (!error || error.type === NO_INDEX))) return 'done';
  if (isTemporary(status, error) || error?.type === NO_INDEX) return 'again';
  if (status === 409) return verb === 'create' || version !== undefined ? 'conflict' : 'again';
  return status === 400 && blamesDocument(error) ? 'malformed' : 'failed';
}

function describe({ action, status, error }: ActionOutcome): string {
  return `The index ${action.target.index} answered ${status} (${reasonOf(error)}).`;
}

function refuse(context: SinkContext<Config>, { record }: BulkAction, message: string): void {
  const giveUp = context.config['behavior.on.malformed.documents'] === 'fail' ? context.reject : context.skip;
  giveUp(record, new DataError(message));
}
