/** Turns the snapshot and the change stream into a task's batches, and adds the work of incremental snapshots and resyncs to them. */
import type { Problem, SourceBatch, SourceContext, SourceRecord, Struct } from 'flotilla/connect';
import { type IncrementalSnapshots, withStep } from '../../common/debezium/incremental/snapshots.ts';
import type { DocumentFields } from '../bson.ts';
import { capture, type EventBatch } from '../capture/capture.ts';
import type { WatchOptions } from '../capture/watch.ts';
import type { Connection } from '../connection.ts';
import type { CollectionChunks, DocumentEdit } from './chunks.ts';
import { clusterTimeOf, partitionOf, toOffset } from './offsets.ts';
import type { DocumentRecords } from './records.ts';
import type { Config } from './settings.ts';
import type { StaleCollections } from './stale-collections.ts';
import type { TwinIds } from './twins.ts';
import { Wakeable } from './wakeable.ts';

/** The state of one run of the task. It outlasts a lost position. */
export interface Session {
  readonly context: SourceContext<Config>;
  readonly connection: Connection;
  readonly watch: WatchOptions;
  readonly records: DocumentRecords;
  readonly chunks: CollectionChunks;
  readonly snapshots: IncrementalSnapshots<DocumentFields, DocumentEdit>;
  readonly stale: StaleCollections;
  readonly twins: TwinIds;
  /** Returns a warning for each include list that has an entry which matches nothing. */
  checkIncludeLists(): Promise<Problem[]>;
}

/** Where to start reading. */
export interface Start {
  readonly stored: Struct | undefined;
  /** Supplies the position if none is stored. */
  first(): Promise<Struct>;
  /** Whether changes are missing before that position, so that every collection is stale. */
  readonly hasGap: boolean;
}

const GAP = 'The connector lost its position in the oplog, so changes may be missing.';

/** Yields the snapshot's records and then the changes. It ends only with `initial_only`, after the snapshot. @throws HistoryLost */
export async function* readBatches(session: Session, start: Start): AsyncGenerator<SourceBatch> {
  const { context, connection, watch, records, snapshots, stale, twins } = session;
  const { config, clock } = context;
  const readsOf = ({ events, position }: EventBatch, isEnd: boolean) => records.reads(events, BigInt(String(position['time'])), isEnd);
  let [warning] = await session.checkIncludeLists();
  let seen = 0;
  context.warn('unmatched', warning?.message);
  // Hold each page of the snapshot back until the next one arrives, because the snapshot's last document must be marked as such.
  let held: EventBatch | undefined;
  let heartbeatMs = Number.NEGATIVE_INFINITY;
  let { hasGap } = start;
  // The stream's position. It is undefined until the snapshot has ended and the server has accepted the position.
  let streamed: Struct | undefined;
  const source = new Wakeable(capture(context, connection, watch, start.stored, start.first));
  snapshots.wake = source.wake;
  for await (const batch of source.items()) {
    if (batch === undefined) {
      if (streamed === undefined) continue;
      const step = await snapshots.advance();
      if (step !== undefined) yield withStep(baseBatch(session, [], streamed), step);
      continue;
    }
    // List the collections only now that the new position is fixed, so that none can come or go unseen in between.
    if (hasGap) await stale.markUnknown(GAP);
    hasGap = false;
    await twins.mark(batch.events);
    if (batch.position['copy']) {
      if (batch.events.length === 0 && held === undefined) yield await batchOf(session, [], batch.position);
      else if (batch.events.length > 0 && held !== undefined) yield await batchOf(session, readsOf(held, false), held.position);
      if (batch.events.length > 0) held = batch;
      continue;
    }
    const all = held === undefined ? records.changes(batch.events) : readsOf(held, true);
    await follow(session, batch);
    streamed = batch.position;
    if (warning !== undefined && records.collections > seen) {
      [warning] = await session.checkIncludeLists();
      seen = records.collections;
      context.warn('unmatched', warning?.message);
    }
    if (config['heartbeat.interval.ms'] > 0 && clock.monotonicMs() - heartbeatMs >= config['heartbeat.interval.ms']) {
      heartbeatMs = clock.monotonicMs();
      all.push(records.heartbeat());
    }
    yield await batchOf(session, all, batch.position);
    if (config['snapshot.mode'] === 'initial_only') return;
    if (held !== undefined && config['streaming.delay.ms'] > 0) await context.sleep(config['streaming.delay.ms']);
    held = undefined;
  }
}

/** Reports a batch of the change stream to the running snapshot, and marks the collections that it makes stale. */
async function follow({ chunks, snapshots, stale }: Session, { events, position, hasEnded }: EventBatch): Promise<void> {
  chunks.time = clusterTimeOf(position);
  if (snapshots.table !== undefined) for (const edit of await chunks.editsOf(snapshots.table, events)) snapshots.see(edit);
  stale.see(events);
  if (hasEnded) await stale.markUnknown('Its change stream was invalidated, because it was dropped, renamed or replaced.');
}

async function batchOf(session: Session, records: readonly SourceRecord[], position: Struct): Promise<SourceBatch> {
  const mayRead = !position['copy'] && session.context.config['snapshot.mode'] !== 'initial_only';
  const step = await session.snapshots.advance(mayRead);
  return withStep(baseBatch(session, records, position), step);
}

function baseBatch({ context, stale }: Session, records: readonly SourceRecord[], position: Struct): SourceBatch {
  return { records, partition: partitionOf(context.config), offset: toOffset(position), otherOffsets: stale.takeChanges() };
}
