/**
 * Turns the replication stream into batches. The server sends a transaction again from its start, unless its commit is before the LSN that
 * we ask for. So a batch may end anywhere: its offset says how much of the open transaction to skip the next time.
 */

import type { SourceBatch, SourceRecord } from 'flotilla/connect';
import type { Int64 } from '../common/debezium/codec.ts';
import { withStep } from '../common/debezium/incremental/snapshots.ts';
import { isResyncOfAllPending } from '../common/debezium/resync/lost-position.ts';
import { Decoder } from './decoder.ts';
import { untilStandbysHaveAll } from './failover.ts';
import { fetchHistory, openReplication } from './history.ts';
import { PositionLost } from './lost-position.ts';
import type { Message } from './pgoutput.ts';
import { type Position, toOffset } from './position.ts';
import { Relations } from './relations.ts';
import { Replication } from './replication.ts';
import { findSlot, gapOf } from './slot.ts';
import type { StreamSession } from './stream-session.ts';

/** Yields the changes from a position on. With `until`, it ends after the last transaction that was committed before that LSN. */
export async function* streamChanges(session: StreamSession, from: Position, until?: Int64): AsyncGenerator<SourceBatch> {
  const { context, config, sql, partition, events, watch, detector, snapshots } = session;
  let { history } = session;
  // On a standby, keep a second connection to check the timeline, which can change without ending the stream.
  using standby = session.server.isStandby ? await openReplication(context, history) : undefined;
  using replication = await Replication.start(session, from.commit);
  // Check the slot again now that we hold it and nobody else can move it. If it is ahead, the server silently starts there.
  const slot = await findSlot(sql, config);
  const gap = gapOf(config, slot, from);
  if (gap !== undefined) throw new PositionLost(gap);
  const relations = new Relations(session);
  const decoder = new Decoder(session, relations, from, until);
  const batchOf = (records: readonly SourceRecord[], position: Position): SourceBatch => ({
    records,
    partition,
    offset: toOffset({ ...position, origin: { ...session.origin, timeline: history.current } }),
    otherOffsets: detector.fingerprints.takeChanges(),
    onStored: () => replication.confirm(position.commit),
  });
  snapshots.wake = () => replication.ping();
  yield batchOf([], from);
  let yielded = { commit: from.commit, atMs: context.clock.monotonicMs() };
  let heartbeatMs = -Infinity;
  if (detector.isPending) replication.ping();
  // Let a waiting `connect resync --all` also cover the dropped tables that the first reading of the catalogs is about to mark.
  let holdsSignals = detector.isPending && (await isResyncOfAllPending(context));
  for await (const messages of withRest(replication.batches(), decoder)) {
    const now = events.readClock();
    const nowMs = context.clock.monotonicMs();
    const { reselected } = relations;
    const records = await decoder.decode(messages);
    if (slot?.isFailover && relations.reselected > reselected) await untilStandbysHaveAll(session);
    const { position, lastChangeMs } = decoder;
    session.snapshotTables.position = position.commit;
    // Settle before and after the poll, because an earlier reading that still waits would keep a new one from being compared.
    detector.settle(position.commit, snapshots);
    holdsSignals &&= detector.isPending;
    await watch.poll(() => snapshots.wake());
    detector.settle(position.commit, snapshots);
    const mayRead = until === undefined && !detector.isPending && !detector.wantsReading;
    const step = holdsSignals ? undefined : await snapshots.advance(mayRead);
    context.reportLag(lastChangeMs === undefined ? 0 : now.ms - lastChangeMs);
    if (config['heartbeat.interval.ms'] > 0 && nowMs - heartbeatMs >= config['heartbeat.interval.ms']) {
      heartbeatMs = nowMs;
      if (config['heartbeat.action.query'] !== '') await sql.query('run heartbeat.action.query', config['heartbeat.action.query']);
      records.push(events.heartbeat());
    }
    // Store the position periodically even without records, so that the slot advances. Also store it when the server asks for a reply,
    // because a server that is shutting down waits until its last LSN is confirmed.
    const isDue = nowMs - yielded.atMs >= config['status.update.interval.ms'] || messages.some(wantsReply) || decoder.isDone;
    if (records.length > 0 || step !== undefined || (isDue && position.commit > yielded.commit)) {
      yielded = { commit: position.commit, atMs: nowMs };
      if (standby !== undefined) history = await fetchHistory(standby, history);
      yield withStep(batchOf(records, position), step);
    }
    if (decoder.isDone) return;
  }
}

/** Yields each batch of messages, and then whatever the decoder has left of it. */
async function* withRest(batches: AsyncIterable<readonly Message[]>, decoder: Decoder): AsyncGenerator<readonly Message[]> {
  for await (const batch of batches) {
    yield batch;
    while (decoder.rest.length > 0) yield decoder.rest;
  }
}

const wantsReply = (message: Message) => message.kind === 'KEEPALIVE' && message.wantsReply;
