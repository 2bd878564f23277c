/** `flotilla consume`: prints records as they come. */
import { setTimeout as sleep } from 'node:timers/promises';
import { FlotillaError } from '../../base/errors.ts';
import { printable } from '../../base/shown.ts';
import { offsetsAt } from '../../client/admin/offsets-at.ts';
import type { Client, ConsumerRecord, Isolation, PartitionInfo, ReceivedRecord, Subscription, Where } from '../../client/index.ts';
import { Failure, UsageError } from '../failures.ts';
import { count } from '../output/format.ts';
import type { RecordEncoding } from '../records/base64.ts';
import { decodedLine, lineFormat, type RecordFormat } from '../records/formats.ts';
import { RecordDecoder } from '../schemas/decoding.ts';
import { type Call, callUntil, type Session } from '../session.ts';

/** How often the group's offsets are looked at. */
const LOOK_MS = 250;

export interface ConsumeOptions {
  /** Default: 'end'; of a group, and with `untilEnd`, 'beginning'. */
  readonly from?: Where;
  readonly group?: string;
  readonly partition?: number;
  readonly max?: number;
  readonly untilEnd?: boolean;
  readonly format: RecordFormat;
  readonly encoding: RecordEncoding;
  readonly isolation?: Isolation;
  readonly rack?: string;
  readonly schema?: boolean;
}

/** Writes a record out. */
type Print = (record: ConsumerRecord) => Promise<void> | undefined;

export async function consume(session: Session, topic: string, options: ConsumeOptions): Promise<void> {
  if (options.schema === true && options.encoding === 'base64') throw new UsageError('--schema prints JSON: leave out --encoding base64.');
  if (options.group !== undefined) {
    await consumeAsMember(session, topic, { ...options, group: options.group });
    return;
  }
  const { from = options.untilEnd === true ? 'beginning' : 'end' } = options;
  await using client = await session.connect();
  const print = printer(session, client, options);
  const chosen = await choosePartitions(client, topic, options.partition, session.call);
  const ranges = options.untilEnd === true ? await rangesOf(session, client, chosen, from, options.isolation) : undefined;
  // Partitions with something to read, and where that ends.
  const remaining = ranges && new Map([...ranges].flatMap(([partition, { start, end }]) => (start < end ? [[partition, end]] : [])));
  if (remaining?.size === 0) {
    if (typeof from === 'object' && 'offset' in from) session.note(`nothing from offset ${from.offset} on: the topic ends before it`);
    return;
  }
  if (options.rack !== undefined) await checkRack(session, client, options.rack);
  let left = options.max ?? Number.POSITIVE_INFINITY;
  if (options.from === undefined && remaining === undefined && session.streams.stdout.isTTY === true)
    session.note('waits for new records; --from beginning has those that are there. Ctrl-C ends it');
  await using consumer = client.consumer({
    topics: [{ topic, partitions: options.partition === undefined ? undefined : [options.partition] }],
    from,
    // The last offsets may hold no record that would say so: markers, aborted or compacted records.
    until: options.untilEnd === true ? 'end' : undefined,
    isolation: options.isolation,
    rack: options.rack,
    signal: session.signal,
  });
  try {
    for await (const record of consumer) {
      const end = remaining?.get(record.partition);
      if (remaining === undefined || (end !== undefined && record.offset < end)) {
        await print(record);
        left--;
      }
      if (end !== undefined && record.offset >= end - 1) remaining?.delete(record.partition);
      if (left === 0 || remaining?.size === 0 || session.signal.aborted) return;
    }
  } catch (error) {
    if (!session.signal.aborted) throw error;
  }
}

function printer(session: Session, client: Client, options: ConsumeOptions): Print {
  const format = session.json ? 'json' : options.format;
  const toLine = lineFormat({ ...options, format });
  if (options.schema !== true) return (record) => session.out.line(toLine(record));
  const decoder = new RecordDecoder(session, client.admin.schemas);
  return async (record) => session.out.line(decodedLine(format, record, await decoder.decode(record)));
}

/** Shares the topic with the group's other members. What is written out is committed, also with Ctrl-C; then the others take over at once. */
async function consumeAsMember(session: Session, topic: string, options: ConsumeOptions & { readonly group: string }): Promise<void> {
  const { group, from = 'beginning', partition, untilEnd, max, isolation } = options;
  if (partition !== undefined) throw new UsageError('A group decides itself who reads which partition: leave out --partition, or --group.');
  if (typeof from === 'object' && 'offset' in from) {
    throw new UsageError(
      `A group goes on where it has committed, not at --from ${from.offset}. Give beginning, end or @TIME: there it begins when it has not.`,
    );
  }
  await using client = await session.connect();
  const chosen = await choosePartitions(client, topic, undefined, session.call);
  const ends = untilEnd === true ? await rangesOf(session, client, chosen, from, isolation) : undefined;
  await using subscription = client.subscribe(topic, { group, from, isolation, clientId: 'flotilla consume' });
  const stop = () => subscription.stop();
  session.signal.addEventListener('abort', stop, { once: true });
  if (session.signal.aborted) return;
  const left = new AbortController();
  const done = ends && untilDone(client, topic, group, ends, callUntil(AbortSignal.any([session.signal, left.signal]))).finally(stop);
  // What it fails with is thrown below, when the records have ended.
  done?.catch(() => {});
  try {
    await printAsMember(session, subscription, max, printer(session, client, options));
  } finally {
    left.abort();
    await done;
  }
}

async function printAsMember(
  session: Session,
  subscription: Subscription<ReceivedRecord>,
  max = Number.POSITIVE_INFINITY,
  print: Print,
): Promise<void> {
  let left = max;
  for await (const record of subscription) {
    await print(record);
    // Nobody reads the output any more: who knows what of this record they got.
    if (session.signal.aborted && !session.interrupted) return;
    record.ack();
    if (--left === 0) return;
  }
}

/** A member reads only its share, and another one may get that: so the group's offsets say when all is done, whoever did it. */
async function untilDone(client: Client, topic: string, group: string, ends: ReadonlyMap<number, Range>, call: Call): Promise<void> {
  while (!call.signal.aborted) {
    const committed = await committedBy(client, topic, group, call);
    if ([...ends].every(([partition, { start, end }]) => (committed.get(partition) ?? start) >= end)) return;
    await sleep(LOOK_MS, undefined, { signal: call.signal }).catch(() => {});
  }
}

async function committedBy(client: Client, topic: string, group: string, call: Call): Promise<ReadonlyMap<number, number>> {
  try {
    const { offsets } = await client.admin.groups.describe(group, call);
    return new Map(offsets.filter((each) => each.topic === topic).map(({ partition, offset }) => [partition, offset]));
  } catch (error) {
    // Its first member has yet to join; or nobody asks any more.
    if (call.signal.aborted || (error instanceof FlotillaError && error.code === 'GROUP_ID_NOT_FOUND')) return new Map();
    throw error;
  }
}

/** It would be read from leaders, and nobody would know why. */
async function checkRack(session: Session, client: Client, rack: string): Promise<void> {
  const { brokers } = await client.admin.describeCluster(session.call);
  if (brokers.some((broker) => broker.rack === rack)) return;
  const racks = [...new Set(brokers.flatMap((broker) => broker.rack ?? []))].sort().join(', ');
  session.note(
    `no broker is on rack '${rack}' (${racks === '' ? 'none has a broker.rack' : `there are ${racks}`}): reading from the leaders`,
  );
}

/** Offsets: where reading begins, and what is the end now. */
interface Range {
  readonly start: number;
  readonly end: number;
}

/** With read_committed the end is the last stable offset. */
async function rangesOf(
  session: Session,
  client: Client,
  { topic, partitions }: Chosen,
  from: Where,
  isolation: Isolation | undefined,
): Promise<Map<number, Range>> {
  const places = partitions.map(({ partition }) => ({ topic, partition }));
  const ends = await offsetsAt(client.admin, places, 'end', { ...session.call, isolation });
  const starts = await offsetsAt(client.admin, places, from, { ...session.call, isolation });
  if (isolation === 'read_committed') tellHidden(session, { topic, partitions }, ends);
  return new Map(partitions.map(({ partition }, at) => [partition, { start: starts[at] ?? 0, end: ends[at] ?? 0 }]));
}

/** Without this, whoever copies a topic would take a part of it for the whole. */
function tellHidden(session: Session, { topic, partitions }: Chosen, ends: readonly number[]): void {
  const held = partitions.flatMap((partition, at) => {
    const end = ends[at] ?? 0;
    return end < partition.highWatermark ? [{ ...partition, end }] : [];
  });
  const [first] = held;
  if (first === undefined) return;
  const id = first.openTransactions.find(({ firstOffset }) => firstOffset === first.end)?.transactionalId;
  const whose = id === undefined ? '' : ` of '${printable(id)}'`;
  const more = held.length === 1 ? '' : `, and later records of ${count(held.length - 1, 'more partition')} are hidden too`;
  const hidden = `an open transaction${whose} hides the records of ${topic}/${first.partition} from offset ${first.end} on${more}`;
  session.note(`${hidden}: \`flotilla topic describe ${topic}\` shows more`);
}

interface Chosen {
  readonly topic: string;
  readonly partitions: readonly PartitionInfo[];
}

async function choosePartitions(client: Client, topic: string, partition: number | undefined, call: Call): Promise<Chosen> {
  const { partitions } = await client.admin.describeTopic(topic, call);
  const chosen = partitions.filter((each) => partition === undefined || each.partition === partition);
  if (chosen.length === 0) throw new Failure(`Topic '${topic}' has no partition ${partition}: it has 0 to ${partitions.length - 1}.`);
  return { topic, partitions: chosen };
}
