/** The rule of a promotion that finds the source's open transactions, and tells those that will end from those that hang. */
import { FlotillaError } from '../../../../base/errors.ts';
import { listFew } from '../../../../base/format-value.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import { findingAbout } from '../findings.ts';
import { fetchSourceEnds } from '../source-ends.ts';
import type { SyncRound } from '../sync.ts';
import type { Inspection } from './inspection.ts';
import { type SamplePosition, sampleBatches } from './samples.ts';

/** The most partitions whose oldest open transaction is read. Each takes one request. */
const MAX_SAMPLES = 100;
/** Kafka's default of transaction.max.timeout.ms, for a source that does not show its own. */
const DEFAULT_TIMEOUT_MS = 900_000;

/** A partition of the source with open transactions. `offset` is its last stable offset, where the oldest of them begins. */
interface OpenPartition extends SamplePosition {
  /** Such as `orders/3`. */
  readonly label: string;
  /** Whether the oldest transaction was already open when the quiet period began. */
  readonly isLasting: boolean;
  /** The producers that the mirror knows to have open transactions. It is empty while the mirror is behind. */
  readonly producers: readonly number[];
}

/** What is known about the open transactions of one partition. */
interface OpenTransactions {
  readonly label: string;
  readonly producers: readonly number[];
  /** The producer and the timestamp of the oldest transaction's first batch, if that was read. */
  readonly oldest?: { readonly producerId: number; readonly maxTimestamp: number } | undefined;
}

export async function findOpenTransactions(inspection: Inspection): Promise<LinkFinding[]> {
  const { round, abortedProducers } = inspection;
  const all = await readOpenTransactions(round, await findOpenPartitions(inspection));
  const isAccepted = ({ producers }: OpenTransactions) => producers.length > 0 && producers.every((id) => abortedProducers.has(id));
  const blocking = all.filter((each) => !isAccepted(each));
  const hanging = await selectHanging(round, blocking);
  const young = blocking.filter((each) => !hanging.includes(each));
  const abortAdvice = (open: readonly OpenTransactions[]) => {
    const ids = new Set([...abortedProducers, ...open.flatMap(({ producers }) => producers)]);
    const command = `flotilla link promote ${round.link.name} --abort-transactions ${[...ids].join(',') || 'PRODUCER_IDS'}`;
    return `${command}, which aborts them in the copy and leaves the source as it is.`;
  };
  const hangs = `The source has open transactions in ${listFew(labelsOf(hanging))} that are older than the source lets one last, so they will probably never end. Once the applications have stopped, run ${abortAdvice(hanging)}`;
  const waits = `The source has open transactions in ${listFew(labelsOf(young))}. Wait until they commit or time out. If they outlast their producers' transaction.timeout.ms, they hang. Then run ${abortAdvice(young)}`;
  const aborted = 'The promotion aborts the open transactions in these partitions, as it was told to.';
  return [
    ...findingAbout(labelsOf(hanging), 'error', 'transactions-hanging', hangs),
    ...findingAbout(labelsOf(young), 'error', 'transactions-open', waits),
    ...findingAbout(labelsOf(all.filter(isAccepted)), 'warning', 'transactions-aborted', aborted),
  ];
}

async function findOpenPartitions(inspection: Inspection): Promise<OpenPartition[]> {
  const topics = await inspection.topics();
  const firstEnds = await inspection.ends();
  const lastEnds = await inspection.endsAfterQuiet();
  const stableOffsets = await fetchSourceEnds(inspection.round, topics, 'stable');
  return topics.flatMap(({ name, original }) =>
    (lastEnds.get(name) ?? []).flatMap((end, partition) => {
      const offset = stableOffsets.get(name)?.[partition] ?? end;
      const copy = inspection.states.get(name)?.partitions[partition];
      const producers = copy?.state === 'copying' && copy.endOffset === end ? copy.transactions : [];
      const isLasting = offset < (firstEnds.get(name)?.[partition] ?? 0);
      return offset < end || producers.length > 0
        ? { label: `${name}/${partition}`, original, partition, offset, isLasting, producers }
        : [];
    }),
  );
}

/** Reads the first batch of the lasting transactions. It takes the source's records and not the mirrors', which may not exist yet. */
async function readOpenTransactions(round: SyncRound, partitions: readonly OpenPartition[]): Promise<OpenTransactions[]> {
  const sampled = new Set(partitions.filter(({ isLasting }) => isLasting).slice(0, MAX_SAMPLES));
  const all: OpenTransactions[] = [];
  for (const open of partitions) {
    const [first] = sampled.has(open) ? await sampleBatches(round, open, 1) : [];
    const oldest = first?.isTransactional && !first.isControl ? first : undefined;
    const producers = open.producers.length === 0 && oldest !== undefined ? [oldest.producerId] : open.producers;
    all.push({ label: open.label, producers, oldest });
  }
  return all;
}

/**
 * Selects the transactions that began longer ago than any may last, and that no coordinator lists. Neither sign is enough by itself:
 * producers choose their timestamps, and a coordinator lists only what the link's user may describe.
 */
async function selectHanging(round: SyncRound, open: readonly OpenTransactions[]): Promise<OpenTransactions[]> {
  if (open.every(({ oldest }) => oldest === undefined)) return [];
  const { context, source, signal } = round;
  const limitMs = context.broker.environment.wallMs() - (await fetchTimeoutMs(round));
  const old = open.filter(({ oldest }) => oldest !== undefined && oldest.maxTimestamp >= 0 && oldest.maxTimestamp < limitMs);
  if (old.length === 0) return [];
  const coordinated = new Set(await source.transactionProducers(signal));
  return old.filter(({ oldest }) => !coordinated.has(oldest?.producerId ?? -1));
}

async function fetchTimeoutMs({ source, signal }: SyncRound): Promise<number> {
  const settings = await source.brokerConfigs(signal);
  if (settings instanceof FlotillaError) return DEFAULT_TIMEOUT_MS;
  return Number(settings.find(({ key }) => key === 'transaction.max.timeout.ms')?.value ?? DEFAULT_TIMEOUT_MS);
}

function labelsOf(open: readonly OpenTransactions[]): string[] {
  return open.map(({ label }) => label);
}
