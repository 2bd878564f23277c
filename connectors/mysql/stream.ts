/** Reads the binlog as a replica, and yields its changes in batches. A batch may end anywhere, also inside of a transaction. */
import { crc32 } from 'node:zlib';
import { ConnectorError, type Context, OutageError, type SourceBatch } from 'flotilla/connect';
import { untilStored } from '../common/until-stored.ts';
import { Batcher } from './batcher.ts';
import { filterCommitted } from './binlog/committed.ts';
import { decompressEvents } from './binlog/compression.ts';
import { type BinlogPosition, dumpBinlog } from './binlog/dump.ts';
import { type Event, TYPE } from './binlog/event.ts';
import type { Catalog } from './catalog.ts';
import type { Config } from './config.ts';
import { errnoOf } from './connection.ts';
import { Decoder } from './decoder.ts';
import { GAPS, reportGap } from './gaps.ts';
import type { Snapshots } from './incremental/snapshots.ts';
import { withWakes } from './incremental/wakes.ts';
import type { Position } from './position.ts';
import { CANNOT_SEND, PositionLost } from './resume.ts';
import { isBefore, listBinlogFiles } from './server.ts';
import type { Session } from './session.ts';
import type { StaleMarks } from './stale/marks.ts';

const SAME_ID_IN_MARIADB = 4052;

export function serverIdOf({ config, name }: Pick<Context<Config>, 'config' | 'name'>): number {
  return config['database.server.id'] ?? 2 ** 30 + (crc32(name) % 2 ** 30);
}

/** Yields the changes from a position on. With `until`, it ends there, and returns the position. */
export async function* streamChanges(
  session: Session,
  catalog: Catalog,
  snapshots: Snapshots,
  from: Position,
  until?: BinlogPosition,
): AsyncGenerator<SourceBatch, Position> {
  const { context, config, events } = session;
  const decoder = new Decoder(session, catalog, snapshots, from);
  const { progress } = decoder;
  // An earlier stream of this run may have left a position in a binlog that is lost.
  snapshots.progress = undefined;
  const batcher = new Batcher(context.clock, catalog, decoder);
  // Lets the incremental snapshots act on new signals. It is called before each batch, because a position past a signal must be stored
  // together with that signal's effect.
  const advance = () => snapshots.engine.advance(until === undefined);
  // Store a batch before connecting. A task that has been replaced fails here, and so cannot disconnect its successor, which uses
  // the same server id.
  yield* untilStored(context, batcher.take(await snapshots.engine.advance(false)));
  context.log.info('mysql.stream-started', { file: from.file, pos: from.pos });
  for await (const batch of withWakes(committedEvents(session, snapshots.stale, from), snapshots.engine)) {
    const now = events.readClock();
    if (batch.length > 0) snapshots.progress = progress;
    for (const event of batch) {
      const waiting = decoder.take(event);
      if (waiting !== undefined) await waiting;
      if (event.type !== TYPE.heartbeat) batcher.noteProgress();
      if (until !== undefined && !progress.isOpen && !isBefore({ file: event.file, pos: event.next }, until)) {
        yield batcher.take(await advance());
        return progress.position;
      }
      if (decoder.records.length >= config['max.batch.size']) yield batcher.take(await advance());
    }
    const nowMs = context.clock.monotonicMs();
    const isIdle = batch.at(-1)?.type === TYPE.heartbeat;
    if (batch.length > 0) context.reportLag(isIdle || decoder.time.ms === 0 ? 0 : now.ms - decoder.time.ms);
    if (batcher.startHeartbeatIfDue(nowMs, config['heartbeat.interval.ms'])) {
      if (config['heartbeat.action.query'] !== '') await session.withConnection((sql) => sql.query(config['heartbeat.action.query']));
      decoder.records.push(events.heartbeat());
    }
    const step = await advance();
    if (step !== undefined || batcher.isDue(nowMs, isIdle)) yield batcher.take(step);
  }
  throw new OutageError('The server has stopped sending its binlog.');
}

async function* committedEvents(session: Session, stale: StaleMarks, from: Position): AsyncGenerator<Event[]> {
  const serverId = serverIdOf(session.context);
  try {
    yield* filterCommitted(decompressEvents(dumpBinlog(session, from, serverId)), {
      read: ({ file, pos }) => session.read({ file, pos }),
      files: () => session.withConnection(listBinlogFiles),
      onLostXa: (event) => reportGap(session, stale, GAPS.lostXa, { event }),
    });
  } catch (error) {
    const errno = errnoOf(error);
    const { message } = error as Error;
    if (errno === SAME_ID_IN_MARIADB || (errno === CANNOT_SEND && /same server_uuid\/server_id/.test(message)))
      throw new ConnectorError(`Another reader of the binlog has the server id ${serverId}. Give each its own database.server.id.`, {
        cause: error,
      });
    throw errno === CANNOT_SEND ? new PositionLost(message) : error;
  }
}
