/** Checks the transactions in a restored cluster against the model of what Raft had committed. Everything here throws a Violation. */
import type { GroupOffset } from '../../../src/client/admin/groups.ts';
import { Violation } from '../invariants.ts';
import { Attempt, type Attempts } from '../transactions/attempts.ts';
import type { CommittedLog, LoggedRecord, Span } from '../transactions/committed-log.ts';
import { outputOf } from '../transactions/exactly-once.ts';
import { PROCESSORS } from '../transactions/pipeline.ts';
import { COMPACTED, KEPT, OUTPUT } from '../transactions/shape.ts';
import type { RestoredLog } from './restored-records.ts';

export interface RestoredCluster {
  readonly logs: ReadonlyMap<string, RestoredLog>;
  /** By group, and by the name of the log. */
  readonly offsets: ReadonlyMap<string, ReadonlyMap<string, Pick<GroupOffset, 'offset' | 'acknowledged'>>>;
  /** False if the restore names stale partitions. Each partition must then be right only by itself. */
  readonly isConsistent: boolean;
  /** These had committed before the backup began, and had no marker. */
  readonly committing: readonly Span[];
}

/** What is whole or absent: a transaction, or else its part in one partition. */
type Unit = Attempt | Span;

export function checkTransactions(
  restored: RestoredCluster,
  models: readonly CommittedLog[],
  attempts: Attempts,
  ids: readonly string[],
): void {
  const { logs, offsets, isConsistent } = restored;
  const unitOf = (span: Span): Unit => (isConsistent ? (span.attempt ?? span) : span);
  const pairs = models.flatMap((model) => {
    const log = logs.get(model.name);
    return log === undefined ? [] : { model, log };
  });
  const committed = new Set(pairs.flatMap(({ model, log }) => committedSpans(model, log).map(unitOf)));
  if (isConsistent) for (const span of restored.committing) committed.add(unitOf(span));
  if (isConsistent) for (const id of ids) noteOffset(id, offsets.get(id)?.get(`${KEPT}-0`)?.offset, attempts, committed);
  for (const { model, log } of pairs) {
    const reach = reachOf(log);
    const visible = recordsOf(model).filter(({ offset, span }) => (span === undefined ? offset < reach : committed.has(unitOf(span))));
    const due = model.place.topic === COMPACTED ? new Map(visible.map((record) => [record.key, record])).values() : visible;
    for (const { offset, id } of due)
      if (offset >= log.startOffset && !log.records.has(offset)) throw new Violation(`${log.name}@${offset} is restored without ${id}`);
  }
  if (isConsistent) checkPipeline(restored);
}

/** The cut is at or above this offset. The log's end does not tell, since the restored coordinators have added markers. */
function reachOf({ records, dueOffset }: RestoredLog): number {
  return Math.max(dueOffset, ([...records.keys()].at(-1) ?? -1) + 1);
}

function recordsOf(model: CommittedLog): LoggedRecord[] {
  return Array.from({ length: model.endOffset }, (_, offset) => model.recordAt(offset) ?? []).flat();
}

/** Returns the spans that the restored log shows as committed, and those that had committed before its cut. */
function committedSpans(model: CommittedLog, log: RestoredLog): Span[] {
  for (const [offset, id] of log.records) {
    const record = model.recordAt(offset);
    if (record?.id !== id) throw new Violation(`${log.name}@${offset} is restored as ${id}, but was ${record?.id}`);
    if (record.span?.end?.outcome === 'abort') throw new Violation(`${log.name}@${offset} is restored as committed, but was aborted`);
  }
  const reach = reachOf(log);
  return recordsOf(model).flatMap(({ offset, span }) =>
    span?.end?.outcome === 'commit' && (log.records.has(offset) || span.end.offset < reach) ? span : [],
  );
}

/** A transaction commits its number as the offset of the group that is named after its id. */
function noteOffset(id: string, offset: number | undefined, attempts: Attempts, committed: Set<Unit>): void {
  for (const unit of committed) {
    if (unit instanceof Attempt && unit.hasOffset && unit.owner.transactionalId === id && unit.number > (offset ?? 0))
      throw new Violation(`transaction ${unit.number} is restored, but group ${id} has the offset ${offset}`);
  }
  if (offset === undefined) return;
  const attempt = attempts.ofRecord(String(offset));
  if (attempt?.owner.transactionalId !== id || attempt.outcome === 'abort')
    throw new Violation(`group ${id} is restored with the offset ${offset}, which it never committed`);
  committed.add(attempt);
}

function checkPipeline({ logs, offsets }: RestoredCluster): void {
  const logsOf = (topic: string) => [...logs.values()].filter(({ name }) => name.startsWith(topic));
  const outputs = new Set(logsOf(OUTPUT).flatMap(({ records }) => [...records.values()]));
  for (const { name, records } of logsOf(KEPT)) {
    const { offset: next = 0, acknowledged = [] } = offsets.get(PROCESSORS)?.get(name) ?? {};
    for (const [offset, id] of records) {
      const hasOutput = outputs.delete(outputOf(id));
      const isDone = offset < next || acknowledged.some(({ first, last }) => first <= offset && offset <= last);
      if (hasOutput !== isDone)
        throw new Violation(`process goes on at ${name}@${next}, but the input at ${offset} has ${hasOutput ? 'its' : 'no'} output`);
    }
  }
  if (outputs.size > 0) throw new Violation(`${[...outputs].join(', ')} is restored without its input`);
}
