/** Sends dead letters back. A preview creates a plan, and a run sends exactly the records of that plan. */

import { deadLetterWriterOf, originHeader } from '../../../base/dead-letter-writers.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { quoted, shellWord } from '../../../base/format-value.ts';
import { isTopicName } from '../../../base/group-name.ts';
import { toFlotillaError } from '../../../broker/operations/failures.ts';
import type { ConsumerRecord } from '../../../client/index.ts';
import { HttpError, statusOf } from '../../../http-server/errors.ts';
import type { RecordHeader } from '../../../record/types.ts';
import { writeCursor } from './cursor.ts';
import { bufferOf } from './decoding.ts';
import { resolveExtent, type Span, spansAhead } from './extent.ts';
import type { Gateway } from './gateway.ts';
import { Matcher } from './matcher.ts';
import { type Plan, readPlan, writePlan } from './redrive-plan.ts';
import { Scan } from './scan.ts';
import { within } from './search.ts';
import { inRounds, outcomeUnknown, senderOf } from './sender.ts';
import { MAX_SEARCH_BYTES, type RedrivePreview, type RedriveProgress, type RedriveRequest, type RedriveResponse } from './shapes.ts';

/** The topic and partition that a dead letter came from. */
interface Origin {
  readonly topic: string;
  readonly partition: number | undefined;
  /** The original topic's id, as 32 hex digits. Only Flotilla's SDK and workers write it. */
  readonly topicId?: string | undefined;
}

const PREVIEW_MS = 20_000;
const SAMPLE_RECORDS = 10;
const MAX_DESTINATIONS = 100;

/**
 * Counts the matching dead letters, and returns a plan to send them. `url` is that of the run, for the command line that it suggests.
 * @throws the errors of a search
 */
export async function previewRedrive(gateway: Gateway, topic: string, request: RedriveRequest, url: string): Promise<RedrivePreview> {
  if (request.to !== undefined && !isTopicName(request.to))
    throw new FlotillaError('INVALID_TOPIC_EXCEPTION', `${quoted(request.to)} is not the name of a topic.`);
  const matcher = await Matcher.open(gateway, request);
  const extent = await resolveExtent(gateway, topic, request, 'beginning');
  if (extent.isBackward)
    throw new FlotillaError('INVALID_REQUEST', 'A redrive goes forwards. Start at the beginning, an offset or a time.');
  const ahead = spansAhead(extent);
  const reached = new Map(ahead.map(({ partition, from }) => [partition, from]));
  const tally = new Tally(request.to);
  const stop = await within(gateway, PREVIEW_MS, async (timed) => {
    for await (const chunk of new Scan(timed, topic, ahead, { ...request, isExact: true })) {
      for (const record of await matcher.select(chunk, timed.signal)) tally.add(record);
      for (const { partition, offset } of chunk) reached.set(partition, offset + 1);
      if (matcher.scanned.bytes >= MAX_SEARCH_BYTES) return 'bytes';
    }
    return undefined;
  });
  const { topicId } = extent;
  const count = [...tally.counts.values()].reduce((sum, each) => sum + each, 0);
  const plan = writePlan({ topicId, count, spans: [...tally.spans.values()], done: [], request });
  const shown = await matcher.decoder.show(tally.sample.map(({ record }) => record));
  const login = gateway.broker.hasAuthorizer ? ' --user USER' : '';
  return {
    count,
    destinations: await Promise.all(
      Array.from(tally.counts, async ([to, count]) => ({ topic: to, count, ...(await checkDestination(gateway, to)) })),
    ),
    withoutOrigin: tally.withoutOrigin,
    sample: shown.map((record, at) => ({ to: tally.sample[at]?.to ?? '', record })),
    plan,
    command: `curl${login} ${shellWord(url)} -H 'Content-Type: application/json' -d '{"plan":"${plan}"}'`,
    next: stop === undefined ? null : writeCursor(topicId, { isBackward: false, offsets: reached }),
    scanned: matcher.scanned,
  };
}

/** The results of a preview so far. */
class Tally {
  readonly counts = new Map<string, number>();
  /** For each partition, the range of offsets from its first matching record to its last. */
  readonly spans = new Map<number, Span>();
  readonly sample: { readonly to: string; readonly record: ConsumerRecord }[] = [];
  withoutOrigin = 0;
  readonly #to: string | undefined;

  constructor(to: string | undefined) {
    this.#to = to;
  }

  add(record: ConsumerRecord): void {
    const { partition, offset, headers } = record;
    const to = this.#to ?? originOf(headers)?.topic;
    if (to === undefined) return void this.withoutOrigin++;
    if (this.counts.set(to, (this.counts.get(to) ?? 0) + 1).size > MAX_DESTINATIONS)
      throw new FlotillaError('INVALID_REQUEST', `The records came from more than ${MAX_DESTINATIONS} topics. Add a filter.`);
    this.spans.set(partition, { partition, from: this.spans.get(partition)?.from ?? offset, to: offset + 1 });
    if (this.sample.length < SAMPLE_RECORDS) this.sample.push({ to, record });
  }
}

async function checkDestination({ client, signal, asCaller }: Gateway, topic: string): Promise<{ readonly problem?: string }> {
  try {
    await client.admin.describeTopic(topic, { signal });
    return asCaller.mayProduce(topic) ? {} : { problem: `You may not write to the topic ${topic}.` };
  } catch (error) {
    if (!(error instanceof FlotillaError) || signal.aborted) throw error;
    return { problem: error.message };
  }
}

/**
 * Sends the records of a plan. Once the run has begun, an error has a `RedriveProgress`.
 * @throws INVALID_REQUEST, or the errors of a search and of the producer
 */
export async function runRedrive(gateway: Gateway, topic: string, text: string): Promise<RedriveResponse> {
  const plan = readPlan(text);
  gateway.asCaller.checkReader(topic);
  const { topicId } = await gateway.client.admin.describeTopic(topic, { signal: gateway.signal });
  if (topicId !== plan.topicId)
    throw new FlotillaError(
      'INVALID_REQUEST',
      'The plan belongs to another topic, or the topic was deleted and created again. Run the preview again.',
    );
  const matcher = await Matcher.open(gateway, plan.request);
  const run = new RedriveExecution(gateway, plan);
  try {
    for await (const chunk of new Scan(gateway, topic, plan.spans, { ...plan.request, isExact: true })) {
      await run.send(await matcher.select(chunk));
      run.passed(chunk);
    }
    return run.response;
  } catch (thrown) {
    if (!(thrown instanceof FlotillaError)) throw thrown;
    const error = toFlotillaError(thrown);
    const details = { ...run.response, plan: writePlan(run.rest) } satisfies RedriveProgress;
    const message = `The redrive stopped after ${details.sent} of ${plan.count} records: ${error.message}`;
    throw new HttpError(statusOf(error), error.code, message, { details });
  }
}

interface Destination {
  readonly topic: string;
  readonly topicId: string;
  readonly partitionCount: number;
}

/**
 * Returns the partition that a dead letter originally came from, if the destination is the same topic and still has that partition. The
 * topic's id must match too, because a deleted topic of the same name may have had another partition count.
 */
function homeIn({ topic, topicId, partitionCount }: Destination, origin: Origin | undefined): number | undefined {
  if (origin?.topic !== topic || (origin.topicId ?? topicId) !== topicId) return undefined;
  return origin.partition !== undefined && origin.partition < partitionCount ? origin.partition : undefined;
}

/**
 * One run of a redrive plan. It tracks which records were sent, so that {@link rest} can continue after a failure without repeating them.
 */
class RedriveExecution {
  readonly #gateway: Gateway;
  readonly #plan: Plan;
  readonly #spans: Map<number, Span>;
  readonly #done: Set<string>;
  readonly #counts = new Map<string, number>();
  readonly #destinations = new Map<string, Destination>();
  #sent = 0;

  constructor(gateway: Gateway, plan: Plan) {
    this.#gateway = gateway;
    this.#plan = plan;
    this.#spans = new Map(plan.spans.map((span) => [span.partition, span]));
    this.#done = new Set(plan.done);
  }

  get response(): RedriveResponse {
    return { sent: this.#sent, destinations: Array.from(this.#counts, ([topic, count]) => ({ topic, count })) };
  }

  /** The plan for the records that are not sent yet. */
  get rest(): Plan {
    return { ...this.#plan, count: this.#plan.count - this.#sent, spans: [...this.#spans.values()], done: [...this.#done] };
  }

  /** Moves the start of each span past these records, once all matches among them have been sent. */
  passed(records: readonly ConsumerRecord[]): void {
    for (const record of records) {
      this.#spans.set(record.partition, { ...(this.#spans.get(record.partition) as Span), from: record.offset + 1 });
      this.#done.delete(positionKeyOf(record));
    }
  }

  async send(matches: readonly ConsumerRecord[]): Promise<void> {
    const due = matches.flatMap((record) => {
      const origin = originOf(record.headers);
      const to = this.#plan.request.to ?? origin?.topic;
      return to === undefined || this.#done.has(positionKeyOf(record)) ? [] : { record, to, origin };
    });
    if (this.#sent + due.length > this.#plan.count)
      throw new FlotillaError(
        'INVALID_REQUEST',
        'More records match than in the preview, perhaps because a schema changed. Run the preview again.',
      );
    for (const [to, group] of Map.groupBy(due, (each) => each.to)) {
      const destination = await this.#destination(to);
      const outgoing = group.map(({ record, origin }) => {
        const { key, value, headers } = record;
        return { key, value, headers, partition: homeIn(destination, origin), timestamp: undefined, source: record };
      });
      for (const round of inRounds(outgoing)) {
        const { client, signal } = this.#gateway;
        const nameOf = (at: number) => `at offset ${round[at]?.source.offset} of partition ${round[at]?.source.partition}`;
        const outcomes = await senderOf(client)
          .send(to, round, signal, nameOf)
          .catch((error: unknown) => Promise.reject(outcomeUnknown(error)));
        for (const [at, { source }] of round.entries()) if (!(outcomes[at] instanceof FlotillaError)) this.#count(to, source);
        const failure = outcomes.find((outcome) => outcome instanceof FlotillaError);
        if (failure !== undefined) throw failure;
      }
    }
  }

  #count(to: string, source: ConsumerRecord): void {
    this.#sent++;
    this.#counts.set(to, (this.#counts.get(to) ?? 0) + 1);
    this.#done.add(positionKeyOf(source));
  }

  async #destination(topic: string): Promise<Destination> {
    const known = this.#destinations.get(topic);
    if (known !== undefined) return known;
    const { client, signal } = this.#gateway;
    const { topicId, partitions } = await client.admin.describeTopic(topic, { signal });
    const destination = { topic, topicId, partitionCount: partitions.length };
    this.#destinations.set(topic, destination);
    return destination;
  }
}

function positionKeyOf({ partition, offset }: ConsumerRecord): string {
  return `${partition}-${offset}`;
}

/**
 * Finds a dead letter's origin from the headers that this SDK, Kafka Connect and Spring write.
 *
 * Reads a dead letter's original topic and partition from its headers.
 */
function originOf(headers: readonly RecordHeader[]): Origin | undefined {
  const writer = deadLetterWriterOf(headers);
  if (writer === undefined) return undefined;
  const bytesOf = (name: string) => bufferOf(originHeader(writer, headers, name)?.value ?? new Uint8Array());
  const topic = bytesOf(writer.topic).toString();
  if (!isTopicName(topic)) return undefined;
  const bytes = bytesOf(writer.partition);
  if (writer.isBinary) return { topic, partition: bytes.length === 4 ? bytes.readUInt32BE() : undefined };
  const topicId = writer.topicId && bytesOf(writer.topicId).toString();
  return { topic, topicId: topicId || undefined, partition: /^\d{1,9}$/.test(bytes.toString()) ? Number(bytes.toString()) : undefined };
}
