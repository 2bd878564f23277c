/** Asks the source's leaders where their logs end. */
import { commandLine } from '../../../base/command-line.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { pause } from '../../../base/pause.ts';
import { fetchSourceMetadata } from '../mirrors/puller.ts';
import type { LogBound, SourceMetadata } from '../mirrors/source.ts';
import { type NamedMirror, originalOf, type SyncRound } from './sync.ts';

/** How often the source is asked. The attempts together outlast an election there. */
const TRIES = 20;
const RETRY_MS = 500;

/** The high watermarks of the source's partitions, by the local name of the mirror topic and then by partition number. */
export type SourceEnds = ReadonlyMap<string, readonly number[]>;

/**
 * Fetches the source's end offsets for the mirrors. It fetches the metadata again, so that it sees new partitions too.
 * @param which asks for the start offsets or the last stable offsets instead.
 * @throws LINK_SOURCE_FAILED.
 */
export async function fetchSourceEnds(round: SyncRound, topics: readonly NamedMirror[], which: LogBound = 'end'): Promise<SourceEnds> {
  const { context, source, link, signal } = round;
  for (let tries = 1; ; tries++) {
    const metadata = await fetchSourceMetadata(source, link, signal);
    const gone = topics.filter((topic) => originalOf(metadata, topic) === undefined).map(({ name }) => name);
    if (gone.length > 0) throw failure(orphanAdvice(link.name, gone));
    try {
      return await askLeaders(round, metadata, topics, which);
    } catch (error) {
      if (tries === TRIES || signal.aborted || !(error instanceof FlotillaError)) throw error;
      await pause(context.broker.environment, RETRY_MS, signal);
    }
  }
}

/** Says what to do about mirrors whose topics the source has deleted. Such a mirror may have the only copy of its records. */
export function orphanAdvice(link: string, mirrors: readonly string[]): string {
  const problem = "The source no longer has the topics that these mirrors copy, or hides them from the link's user.";
  const keep = `Their records may exist only here. To keep them, run ${commandLine`flotilla link failover ${link} --topics=${mirrors.join(',')}`}.`;
  const recreated = 'If the source has a new topic of such a name, a second link with a cluster.link.prefix can copy it.';
  return `${problem} ${keep} ${recreated}`;
}

async function askLeaders(
  { source, signal }: SyncRound,
  metadata: SourceMetadata,
  topics: readonly NamedMirror[],
  which: LogBound,
): Promise<SourceEnds> {
  const ends = new Map<string, number[]>();
  const wanted = topics.flatMap((mirror) => {
    const { name: topic = '', topicId = '', partitions = [] } = originalOf(metadata, mirror) ?? {};
    const found = partitions.map(() => -1);
    ends.set(mirror.name, found);
    return partitions.map(({ leader, leaderEpoch }, partition) => ({ topic, topicId, partition, leader, leaderEpoch, found }));
  });
  const asked = Array.from(
    Map.groupBy(wanted, ({ leader }) => leader),
    async ([leader, partitions]) => {
      const offsets = leader < 0 ? [] : await source.offsets(leader, partitions, which, signal);
      for (const [at, { topic, partition, found }] of partitions.entries()) {
        const end = offsets[at];
        if (typeof end !== 'number' || end < 0)
          throw failure(`The source does not say where ${topic}/${partition} ends. ${(end as Error)?.message ?? 'It has no leader.'}`);
        found[partition] = end;
      }
    },
  );
  await Promise.all(asked);
  return ends;
}

function failure(message: string): FlotillaError {
  return new FlotillaError('LINK_SOURCE_FAILED', message);
}
