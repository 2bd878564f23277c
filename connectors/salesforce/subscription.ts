/**
 * One task of the Salesforce event source. It tracks its position in the event channel, and the gaps (changes that Salesforce did not
 * deliver).
 */

import type { Struct } from 'flotilla/connect';
import { ConnectorError, fileFormats, type Schema, type SourceBatch, type SourceContext, type SourceRecord } from 'flotilla/connect';
import { type Change, EventReader, gapIn, HEADER, timeOf } from './changes.ts';
import { type Config, channelOf } from './event-settings.ts';
import type { Login, Org } from './org.ts';
import { API, ID } from './org.ts';
import { type FetchResponse, type PubSub, ReplayExpired } from './pub-sub.ts';
import { nameProblem, topicOf } from './settings.ts';

/** The source offset that is stored for an event channel. An offset that a user sets by hand needs only `replayId`. */
export type ChannelOffset = {
  org?: string;
  /** The id of the last event that was read, in base64. */
  replayId?: string;
  /**
   * When a subscription to only new events began, by Salesforce's clock. This time serves as the position until the first replay id
   * arrives, which can take minutes.
   */
  sinceMs?: number;
  /**
   * The gaps (changes that Salesforce did not deliver) so far: their number, and the description and time of the last one. They are stored
   * so that their warning survives a restart.
   */
  gaps?: { readonly count: number; readonly last: string; readonly atMs: number };
};

const KEY: Schema = { type: 'string', optional: true };
const MAX_SCHEMAS = 1_000;
/** The most changes in a batch, so that their ids fit into the URL of one query. */
const BATCH_CHANGES = 200;
const DAY_MS = 86_400_000;
const RETENTION_MS = 3 * DAY_MS;
const WARNING_MS = 7 * DAY_MS;
const ADVICE = 'salesforce-query-source reads the records again.';

/** Reads a channel from the stored position. The replay id advances only with the last batch of a response, so none is skipped. */
export class Subscription {
  readonly #context: SourceContext<Config>;
  readonly #org: Org;
  readonly #pubSub: PubSub;
  readonly #channel: string;
  readonly #place: ChannelOffset;
  readonly #readers = new Map<string, EventReader>();

  constructor(context: SourceContext<Config>, org: Org, pubSub: PubSub, stored: ChannelOffset) {
    this.#context = context;
    this.#org = org;
    this.#pubSub = pubSub;
    this.#channel = channelOf(context.config);
    this.#place = { ...stored };
  }

  async *read({ orgId, atMs }: Login): AsyncGenerator<SourceBatch> {
    const { config, log } = this.#context;
    const { replayId, sinceMs } = this.#place;
    this.#place.org = orgId;
    try {
      if (replayId !== undefined) yield* this.#follow(Buffer.from(replayId, 'base64'));
      else if (sinceMs === undefined) yield* this.#begin(config['salesforce.initial.start'], atMs);
      else if (atMs - sinceMs < RETENTION_MS) yield* this.#follow('all');
      else throw new ReplayExpired(`The connector has read nothing since ${new Date(sinceMs).toISOString()}.`);
    } catch (error) {
      if (!(error instanceof ReplayExpired)) throw error;
      const start = config['invalid.replay.id.behaviour'];
      const lost = 'Salesforce keeps events for three days, so some may be lost.';
      if (start === 'fail') throw new ConnectorError(`${error.message} ${lost} To continue, set invalid.replay.id.behaviour=all.`);
      log.warn('salesforce.events-expired', { channel: this.#channel, advice: `${lost} ${ADVICE}` });
      this.#noteGap('the last event that was read had expired, so later ones may be lost', `expired ${replayId ?? sinceMs}`);
      yield* this.#begin(start, atMs);
    }
  }

  #begin(start: 'latest' | 'all', nowMs: number): AsyncGenerator<SourceBatch> {
    // With `all`, keep the expired position until a new one replaces it. If no position were stored, a restart would begin at
    // salesforce.initial.start.
    if (start === 'latest') {
      delete this.#place.replayId;
      this.#place.sinceMs = nowMs;
    }
    return this.#follow(start);
  }

  async *#follow(start: 'latest' | 'all' | Uint8Array): AsyncGenerator<SourceBatch> {
    const { config, retry } = this.#context;
    const keepsDiffs = config['salesforce.cdc.long.text'] === 'diff';
    let oldBeforeMs = start === 'latest' ? undefined : this.#place.sinceMs;
    // An empty batch stores the position, and tells the worker that an outage is over, even if the channel is quiet.
    yield this.#batch([]);
    for await (const { events, latestReplayId } of this.#pubSub.subscribe(this.#channel, start)) {
      const changes = withoutOld(await this.#changesOf(events), oldBeforeMs);
      if (changes.length > 0) oldBeforeMs = undefined;
      const replayId = events.at(-1)?.replayId ?? latestReplayId;
      do {
        const some = changes.splice(0, BATCH_CHANGES);
        const whole = keepsDiffs ? some : await retry(() => withWholeTexts(this.#org, some));
        for (const change of whole) this.#noteGap(gapIn(change, keepsDiffs));
        if (changes.length === 0 && replayId.length > 0) {
          this.#place.replayId = Buffer.from(replayId).toString('base64');
          if (oldBeforeMs === undefined) delete this.#place.sinceMs;
        }
        yield this.#batch(whole);
      } while (changes.length > 0);
    }
  }

  async #changesOf(events: FetchResponse['events']): Promise<Change[]> {
    const changes: Change[][] = [];
    for (const { schemaId, payload } of events) {
      if (this.#readers.size >= MAX_SCHEMAS) this.#readers.clear();
      const reader = this.#readers.get(schemaId) ?? new EventReader((await fileFormats()).avro(await this.#pubSub.schema(schemaId)));
      this.#readers.set(schemaId, reader);
      changes.push(reader.read(payload));
    }
    return changes.flat();
  }

  #noteGap(last: string | undefined, id?: string): void {
    if (last === undefined) return;
    this.#context.reportLoss({
      kind: 'lost',
      unit: 'gap',
      id,
      place: this.#channel,
      cause: 'Salesforce has not sent some changes, or no longer has them.',
      detail: `The events of ${this.#channel} have a gap: ${last}.`,
      remedy: ADVICE,
      warning: 'gaps',
    });
    this.#place.gaps = { count: (this.#place.gaps?.count ?? 0) + 1, last, atMs: this.#context.clock.wallMs() };
  }

  #batch(changes: readonly Change[]): SourceBatch {
    const { clock, warn } = this.#context;
    if (clock.wallMs() - (this.#place.gaps?.atMs ?? 0) > WARNING_MS) delete this.#place.gaps;
    const { gaps } = this.#place;
    const last = gaps && `The last was at ${new Date(gaps.atMs).toISOString()}: ${gaps.last}.`;
    warn('gaps', gaps && `Gaps in the events of ${this.#channel}: ${gaps.count}. ${last} ${ADVICE}`);
    return { records: changes.map((change) => this.#recordOf(change)), partition: { channel: this.#channel }, offset: { ...this.#place } };
  }

  #recordOf({ schema: valueSchema, header, fields }: Change): SourceRecord {
    const topic = topicOf(this.#context.config, header?.entityName ?? this.#channel.replace(/.*\//, ''));
    if (header === undefined) return { topic, valueSchema, value: fields };
    return { topic, keySchema: KEY, key: header.recordIds[0] ?? null, valueSchema, value: { ...fields, [HEADER]: header } };
  }
}

/** Drops the leading changes that are known to be older than `sinceMs`. Everything from the first other change on is kept. */
function withoutOld(changes: Change[], sinceMs: number | undefined): Change[] {
  const first = changes.findIndex((change) => sinceMs === undefined || !(timeOf(change) < sinceMs));
  return first < 0 ? [] : changes.slice(first);
}

/**
 * Salesforce sends a small change of a long text as a diff. The source lacks the old text, so it reads the new one from the org.
 *
 * Replaces the diffs in `changes` with the whole texts, which it fetches with one query per Salesforce object. A fetched text may be newer
 * than its event. In that case a later event for the same record follows.
 */
async function withWholeTexts(org: Org, changes: readonly Change[]): Promise<Change[]> {
  const headers = changes.flatMap(({ header }) => (header?.diffFields?.length ? header : []));
  const rows = new Map<unknown, Struct>();
  for (const [object, all] of Map.groupBy(headers, ({ entityName }) => entityName)) {
    const names = new Set(all.flatMap(({ diffFields = [] }) => diffFields).filter((name) => nameProblem(name) === undefined));
    const ids = new Set(all.flatMap(({ recordIds }) => recordIds).filter((id) => ID.test(id)));
    if (ids.size === 0 || nameProblem(object) !== undefined) continue;
    const query = `SELECT ${['Id', ...names]} FROM ${object} WHERE Id IN (${[...ids].map((id) => `'${id}'`)})`;
    for await (const page of org.query(`${API}/queryAll`, query, 'salesforce.cdc.long.text'))
      for (const row of page) rows.set(row['Id'], row);
  }
  return changes.map((change) => withRowTexts(change, rows.get(change.header?.recordIds[0]) ?? {}));
}

/** Fills a change with the whole texts from its row. A text that is not found counts as unchanged, and stays in `diffFields`. */
function withRowTexts(change: Change, row: Struct): Change {
  if (!change.header?.diffFields?.length) return change;
  const { diffFields, changedFields = [], nulledFields = [] } = change.header;
  const missing = diffFields.filter((name) => row[name] === undefined);
  const header = {
    ...change.header,
    diffFields: missing,
    changedFields: changedFields.filter((name) => !missing.includes(name)),
    nulledFields: [...nulledFields, ...diffFields.filter((name) => row[name] === null)],
  };
  return { ...change, header, fields: { ...change.fields, ...Object.fromEntries(diffFields.map((name) => [name, row[name] ?? null])) } };
}
