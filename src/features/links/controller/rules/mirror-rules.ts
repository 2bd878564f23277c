/** The rules of a promotion that find mirrors which will never have exactly their source's records. */
import { pause } from '../../../../base/pause.ts';
import type { LinkFinding, MirrorPartition, MirrorTopic } from '../../../../contracts/links.ts';
import { causeOfIncompleteness, describeTopics, partitionsWhere } from '../describe.ts';
import { findingAbout } from '../findings.ts';
import { orphanAdvice } from '../source-ends.ts';
import { originalOf } from '../sync.ts';
import type { Inspection } from './inspection.ts';

/** How long a mirror must fail before it counts as an obstacle. An election in either cluster is over by then. */
const LASTING_MS = 15_000;
const POLL_MS = 500;
/** The most causes that get a finding of their own. A cause may name an offset, and so differ for each partition. */
const MAX_CAUSES = 5;

/** Finds the mirrors whose topic the source has deleted, or deleted and created again. */
export function findOrphans({ round: { link, metadata }, mirrors }: Inspection): LinkFinding[] {
  const orphans = mirrors.filter((topic) => originalOf(metadata, topic) === undefined).map(({ name }) => name);
  return findingAbout(orphans, 'error', 'original-gone', orphanAdvice(link.name, orphans));
}

export async function findUnreadableTopics(inspection: Inspection): Promise<LinkFinding[]> {
  const unreadable = await inspection.unreadable();
  const names = (await inspection.topics()).filter(({ name }) => unreadable.has(name)).map(({ original }) => original.name);
  const message = "The link's user may not read these topics, so their records are not copied. Grant read on them at the source.";
  return findingAbout(names, 'error', 'topics-unreadable', message);
}

/** Finds the partitions that have stopped or diverged, are in doubt, or are sealed. */
export function findIncompleteCopies({ round: { link }, states }: Inspection): LinkFinding[] {
  const topics = [...states.values()];
  const causes = causesOf(topics, causeOfIncompleteness);
  const advice = `To take a topic as it is, run flotilla link failover ${link.name} --topics TOPIC.`;
  const sealed = partitionsWhere(topics, ({ state }) => state === 'sealed');
  return [
    ...groupByCause(causes).flatMap(([cause, partitions]) =>
      findingAbout(partitions, 'error', 'no-complete-copy', `Each of these partitions is no complete copy. ${cause} ${advice}`),
    ),
    ...findingAbout(sealed, 'error', 'sealed', `Each of these partitions waits for its source's promotion. Promote it there. ${advice}`),
  ];
}

/** Finds the partitions that fail for {@link LASTING_MS} without any progress. It returns at once if none is failing. */
export async function findFailingMirrors(inspection: Inspection): Promise<LinkFinding[]> {
  const { context, settings, metadata, signal } = inspection.round;
  const { environment } = context.broker;
  if (settings.isPaused) return [];
  // Leave out the mirrors that other rules report.
  const unreadable = await inspection.unreadable();
  const mirrors = inspection.mirrors.filter((topic) => originalOf(metadata, topic) !== undefined && !unreadable.has(topic.name));
  const first = mirrors.flatMap(({ name }) => inspection.states.get(name) ?? []);
  let failing = causesOf(first, failureOf);
  while (failing.size > 0 && environment.monotonicMs() < inspection.startMs + LASTING_MS) {
    await pause(environment, POLL_MS, signal);
    const latest = causesOf(await describeTopics(context, mirrors, signal), (partition, { name }) => {
      const firstEnd = inspection.states.get(name)?.partitions[partition.partition]?.endOffset ?? -1;
      return firstEnd >= 0 && partition.endOffset > firstEnd ? undefined : failureOf(partition);
    });
    failing = new Map([...latest].filter(([name]) => failing.has(name)));
  }
  return groupByCause(failing).flatMap(([cause, partitions]) =>
    findingAbout(partitions, 'error', 'cannot-copy', `These partitions cannot copy. ${cause}`),
  );
}

function failureOf({ state, problem }: MirrorPartition): string | undefined {
  if (state === 'starting') return problem ?? 'They are not mirrors yet. After a reversal, end their open transactions in this cluster.';
  return state === 'copying' || state === 'unavailable' ? problem : undefined;
}

/** Returns the cause of each partition that has one, by a name such as `orders/3`. */
function causesOf(
  topics: readonly MirrorTopic[],
  causeOf: (partition: MirrorPartition, topic: MirrorTopic) => string | undefined,
): Map<string, string> {
  const causes = new Map<string, string>();
  for (const topic of topics) {
    for (const partition of topic.partitions) {
      const cause = causeOf(partition, topic);
      if (cause !== undefined) causes.set(`${topic.name}/${partition.partition}`, cause);
    }
  }
  return causes;
}

function groupByCause(causes: ReadonlyMap<string, string>): [cause: string, partitions: string[]][] {
  const shown = new Set([...new Set(causes.values())].slice(0, MAX_CAUSES));
  const labelOf = (cause = '') => (shown.has(cause) ? cause : 'flotilla link describe says why.');
  return [...Map.groupBy(causes.keys(), (name) => labelOf(causes.get(name)))];
}
