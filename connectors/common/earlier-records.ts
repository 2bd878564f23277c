/** Looks at the records that a sink's group has already acknowledged, to notice that a copy lacks their rows. */
import { ConnectorError, DataError, type SinkContext, type SinkRecord } from 'flotilla/connect';
import { envelopeOf } from './debezium/events.ts';

type ReadingContext = Pick<SinkContext<unknown>, 'readAgain'>;

/** The most records that one search reads. A table to which few records are routed would otherwise cost its whole topic. */
const MAX_RECORDS = 100_000;

/**
 * Whether `matches` accepts a record of the partition from `start` up to `end`. Only the first {@link MAX_RECORDS} are read. A record for
 * which `matches` throws a `DataError` counts as no match.
 */
export async function hasRecord(
  context: ReadingContext,
  start: SinkRecord['origin'],
  end: number,
  matches: (record: SinkRecord) => boolean,
): Promise<boolean> {
  if (start.offset >= end) return false;
  let count = 0;
  for await (const record of context.readAgain(start, end)) {
    try {
      if (matches(record)) return true;
    } catch (error) {
      if (!(error instanceof DataError)) throw error;
    }
    if (++count >= MAX_RECORDS) break;
  }
  return false;
}

/**
 * Refuses to create the copy of a table or a view in the middle of its topic, as after the copy was dropped or its address has changed.
 * It would lack every row that does not change again.
 *
 * @param first The record for which the copy is about to be created.
 * @param isForCopy Whether an earlier record goes to the same copy.
 * @throws ConnectorError
 */
export async function refusePartialCopy(
  context: ReadingContext,
  copy: string,
  { origin }: SinkRecord,
  isForCopy: (record: SinkRecord) => boolean,
): Promise<void> {
  const hasRow = (record: SinkRecord) => record.key !== null && record.value !== null && envelopeOf(record)?.['op'] !== 'd';
  const isPartial = await hasRecord(context, { ...origin, offset: 0 }, origin.offset, (record) => hasRow(record) && isForCopy(record));
  if (!isPartial) return;
  throw new ConnectorError(
    `${copy} does not exist, and the connector is past some rows of ${origin.topic}, which a new one would lack. Stop the connector, ` +
      'reset its offsets and resume it. To do without those rows, create it yourself.',
  );
}
