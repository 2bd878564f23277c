/** Detects the partitioner of the user's producers from the first keys of each partition, so that state is partitioned the same way. */
import { committedFrom } from '../../admin/committed-records.ts';
import { copyOf } from '../../base/bytes.ts';
import { concurrently } from '../../base/concurrently.ts';
import type { Client } from '../../client/index.ts';
import type { Manifest, PartitionerName } from '../../contracts/streams-state.ts';
import { explains, type PlacedKey, partitionerOf } from '../topology/partitioners.ts';
import { type Plan, placedKeyOf } from '../topology/plan.ts';
import type { Input, Subtopology } from '../topology/subtopology.ts';

/** What sampling the input topics has shown about how their producers partition keys. */
export interface KeyPlacement {
  /** The partitioner of each store, by the store's name. */
  readonly partitioners: Map<string, PartitionerName>;
  /** The topics whose keys do not match the partitioner of their state. */
  readonly misplaced: Set<string>;
}

/** Some keys that were read from the partitions of a topic, to detect which partitioner its producers use. */
interface KeySample {
  readonly topic: string;
  readonly keys: readonly PlacedKey[];
  /** The end offset of each partition when it was sampled. */
  readonly ends: readonly number[];
}

const MAX_PARTITIONS = 16;
const KEYS_PER_PARTITION = 32;
const CREDIT_BYTES = 32 << 10;

/**
 * Shows the topology how its producers have spelled JSON keys so far, so that it notices another spelling from the first record on. Only
 * state that compares keys by their bytes needs that. @throws as `TopicKeys.checked`
 */
export async function sampleSpellings(client: Client, { subtopologies, partitions }: Plan, signal: AbortSignal): Promise<void> {
  for (const input of subtopologies.flatMap(({ inputs }) => inputs)) {
    if (!input.isKeyed || input.decoders.every(({ partitionKeyOf }) => partitionKeyOf === undefined)) continue;
    await sampleKeys(client, input, partitions.get(input.topic) ?? 0, signal);
  }
}

/** Samples the inputs of the stateful sub-topologies for which the stored manifest has no partitioner yet, and chooses one for each. */
export async function samplePlacement(
  client: Client,
  draft: Plan,
  stored: Manifest | undefined,
  signal: AbortSignal,
): Promise<KeyPlacement> {
  const placement: KeyPlacement = { partitioners: new Map(), misplaced: new Set() };
  for (const subtopology of draft.subtopologies) {
    const { stores, partitions } = subtopology;
    const known = stores.flatMap(({ name }) => stored?.stores[name] ?? []);
    if (partitions === 1 || stores.length === 0 || known.some(({ partitioner }) => partitioner !== undefined)) continue;
    const inputs = directInputsOf(subtopology, known.length > 0 ? stored : undefined);
    const samples = await Promise.all(
      inputs.map((input) =>
        sampleKeys(client, input, Math.min(partitions, draft.partitions.get(input.copyOf ?? input.topic) ?? 0), signal),
      ),
    );
    const hasOwnRecords = subtopology.inputs.some(({ topic }) => stored?.repartitions[topic] !== undefined);
    const partitioner =
      known.length > 0 ? detectOldPartitioner(samples, partitions, hasOwnRecords) : choosePartitioner(samples, partitions, hasOwnRecords);
    for (const { name } of stores) placement.partitioners.set(name, partitioner);
    for (const { topic, keys } of samples)
      if (partitioner !== 'unknown' && !explains(partitioner, keys, partitions)) placement.misplaced.add(topic);
  }
  return placement;
}

/**
 * Returns the inputs whose producers' partitioning decides which task holds a key's state. That includes a topic that the new plan reads
 * through a repartitioned copy, but that the previously deployed topology (`stored`) read directly.
 */
function directInputsOf({ inputs }: Subtopology, stored: Manifest | undefined): Input[] {
  const wasDirect = (copy: string) => stored !== undefined && stored.repartitions[copy] === undefined;
  return inputs.filter(({ topic, isKeyed, copyOf: source }) => isKeyed || (source !== undefined && wasDirect(topic)));
}

/**
 * Chooses the partitioner for new state. It is CRC-32 if a sample shows CRC-32 and none shows murmur2, and otherwise murmur2. It is always
 * murmur2 if the sub-topology also reads an existing repartition topic (`hasOwnRecords`).
 */
function choosePartitioner(samples: readonly KeySample[], partitions: number, hasOwnRecords: boolean): PartitionerName {
  const found = samples.filter(({ keys }) => keys.length > 0).map(({ keys }) => partitionerOf(keys, partitions));
  return found.includes('crc32') && !found.includes('murmur2') && !hasOwnRecords ? 'crc32' : 'murmur2';
}

/**
 * Detects the partitioner of state that was written under manifest format 1, when a key's state simply stayed in the partition of its input
 * records. Returns `unknown` if in doubt, because a wrong guess would split a key's state.
 */
function detectOldPartitioner(samples: readonly KeySample[], partitions: number, hasOwnRecords: boolean): PartitionerName {
  if (samples.some(({ keys, ends }) => keys.length === 0 && ends.some((end) => end > 0))) return 'unknown';
  const found = partitionerOf(
    samples.flatMap(({ keys }) => keys),
    partitions,
  );
  return found === 'crc32' && hasOwnRecords ? 'unknown' : found;
}

/** Reads the first keys of an input's partitions. `from` has the start offset of each partition. Default: the beginning. */
export async function sampleKeys(
  client: Client,
  input: Input,
  partitions: number,
  signal: AbortSignal,
  from: readonly number[] = [],
): Promise<KeySample> {
  const topic = input.copyOf ?? input.topic;
  const queries = Array.from({ length: partitions }, (_, partition) => ({ topic, partition, at: 'end' as const }));
  const ends = await client.admin.listOffsets(queries, { signal, isolation: 'read_committed' });
  const used = queries.filter((_, at) => (ends[at] ?? 0) > (from[at] ?? 0)).slice(0, MAX_PARTITIONS);
  const keys: PlacedKey[] = [];
  await concurrently(used, MAX_PARTITIONS, async ({ partition }) => {
    const reading = committedFrom({ topic, partition, from: from[partition] ?? 0, signal });
    await using consumer = client.consumer({ ...reading, until: 'end', creditBytes: CREDIT_BYTES, skipUnreadable: true });
    let left = KEYS_PER_PARTITION;
    for await (const { key } of consumer) {
      const placed = placedKeyOf(input, key);
      if (placed !== undefined) keys.push({ key: copyOf(placed), partition });
      if (--left === 0) break;
    }
  });
  return { topic, keys, ends };
}
