/** Names the groups and applications whose state a failover may leave wrong, and says how to rebuild it. */

import { FlotillaError } from '../../../../base/errors.ts';
import type { BrokerId, TopicId } from '../../../../base/ids.ts';
import { pause } from '../../../../base/pause.ts';
import type { BrokerContext } from '../../../../broker/operations/context.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import { applicationIn } from '../../../../contracts/sql-state.ts';
import { streamsNames } from '../../../../contracts/streams-state.ts';
import type { GroupsImage } from '../../../../coordinator/group/state/image.ts';
import { topicOf } from '../../../../coordinator/group/state/partition-key.ts';
import type { LinkContext, MirrorTopicImage, TopicReader } from '../context.ts';
import { finding, findingAbout } from '../findings.ts';

const BROKER_MS = 3_000;
const RETRY_MS = 200;

/** What a failover leaves inconsistent. */
export interface Inconsistency {
  /** All topics of the link, promoted or not. */
  readonly topics: readonly MirrorTopicImage[];
  /** The topics that the failover concerns. */
  readonly switched: ReadonlySet<string>;
  /** The topics that stand at one exact cut, with all records that their groups have yet to read. */
  readonly exact: ReadonlySet<string>;
  /** The names that the topics without a mirror would have had here. */
  readonly uncopied: readonly string[];
  readonly prefix: string;
}

/** At a coordinator: lists the groups that have offsets in the topics. @throws COORDINATOR_LOAD_IN_PROGRESS. */
export async function listLocalReaders({ coordinators }: BrokerContext, topicIds: readonly string[]): Promise<TopicReader[]> {
  const wanted = new Set(topicIds);
  const readersOf = ({ groups }: GroupsImage) =>
    Array.from(groups.values(), ({ groupId, offsets }) => {
      const read = new Set(Array.from(offsets.keys(), topicOf));
      return { groupId, topicIds: [...read].filter((topicId) => wanted.has(topicId)) };
    });
  const { answers } = await coordinators.readLed((coordinator) => coordinator.read(readersOf));
  return answers.flat().filter((reader) => reader.topicIds.length > 0);
}

/** Returns no findings if all switched topics stand at one exact cut, together with all others that their applications use. */
export async function reportDoubts(context: LinkContext, state: Inconsistency, signal: AbortSignal): Promise<LinkFinding[]> {
  const { topics, switched, exact, uncopied } = state;
  if (uncopied.length === 0 && topics.every(({ topicId }) => exact.has(topicId))) return [];
  const { readers, isWhole } = await fetchReaders(context, topics, signal);
  const inputsOf = Map.groupBy(readers, ({ groupId }) => groupId);
  const names = [...topics.map(({ name }) => name), ...uncopied];
  const idsByName = new Map<string, string>(topics.map(({ name, topicId }) => [name, topicId]));

  const doubted = { queries: [] as string[], flotilla: [] as string[], java: [] as string[], groups: [] as string[] };
  for (const groupId of new Set([...inputsOf.keys(), ...flotillaApplicationsIn(names, state.prefix)])) {
    const own = names.filter((name) => isStateTopicOf(state.prefix + groupId, name));
    const used = [...(inputsOf.get(groupId) ?? []).flatMap(({ topicIds }) => topicIds), ...own.map((name) => idsByName.get(name) ?? '')];
    if (!used.some((topicId) => switched.has(topicId)) || used.every((topicId) => exact.has(topicId))) continue;
    const query = applicationIn(groupId);
    if (query !== undefined) doubted.queries.push(`query ${query.number}`);
    else if (names.includes(streamsNames.topology(state.prefix + groupId))) doubted.flotilla.push(groupId);
    else if (own.length > 0) doubted.java.push(groupId);
    else doubted.groups.push(groupId);
  }

  const stateMayBeWrong = 'may count some records twice or not at all, because their state and their offsets are from different moments.';
  const rebuild = 'To rebuild the state from the input that is here, keep the application stopped and run';
  const outputs = 'That writes its outputs again, and cannot bring back input that retention has deleted.';
  const flotilla = `These streams applications ${stateMayBeWrong} ${rebuild} flotilla streams reset NAME. ${outputs}`;
  const javaTool = 'kafka-streams-application-reset.sh --application-id NAME --input-topics TOPICS, and delete its state.dir';
  const java = `These Kafka Streams applications ${stateMayBeWrong} ${rebuild} ${javaTool}. ${outputs}`;
  const queries =
    `These SQL queries ${stateMayBeWrong} SHOW QUERIES lists each with its number at the end of its id. To rebuild one, terminate it, ` +
    `and create it again under a new name with 'auto.offset.reset'='earliest'. That cannot bring back input that retention has deleted.`;
  const groups =
    'These groups may process some records again, even if they use transactions, and may skip records whose results were not copied. ' +
    'To repeat the last minutes, keep a group stopped and move it back with flotilla group reset.';
  const unlisted = 'Some groups could not be listed, and may be affected too. Run the command again to see them.';
  return [
    ...findingAbout(doubted.flotilla, 'warning', 'state-in-doubt', flotilla),
    ...findingAbout(doubted.queries, 'warning', 'state-in-doubt', queries),
    ...findingAbout(doubted.java, 'warning', 'state-in-doubt', java),
    ...findingAbout(doubted.groups, 'warning', 'groups-in-doubt', groups),
    ...(isWhole ? [] : [finding('warning', 'unchecked', unlisted)]),
  ];
}

/** Both Flotilla's streams and Kafka Streams name their internal topics after the application, which is also its group. */
function isStateTopicOf(application: string, topic: string): boolean {
  return topic.startsWith(`${application}-`) && /-(?:changelog|repartition)$/.test(topic);
}

/** Finds applications by their topology topics, which also shows those whose offsets were not copied. */
function flotillaApplicationsIn(names: readonly string[], prefix: string): string[] {
  const ending = streamsNames.topology('');
  return names.filter((name) => name.endsWith(ending)).map((name) => name.slice(prefix.length, -ending.length));
}

async function fetchReaders(context: LinkContext, topics: readonly { readonly topicId: TopicId }[], signal: AbortSignal) {
  const topicIds = topics.map(({ topicId }) => topicId);
  const live = [...context.broker.metadata.image.brokers.values()].filter(({ fenced, roles }) => !fenced && roles.broker);
  const answers = await Promise.all(live.map(({ brokerId }) => askForReaders(context, brokerId, topicIds, signal)));
  return { readers: answers.flatMap((readers) => readers ?? []), isWhole: !answers.includes(undefined) };
}

/** Asks again while the broker is starting or loading its groups. Resolves with undefined if it has not answered in time. */
async function askForReaders({ broker, listReaders }: LinkContext, brokerId: BrokerId, topicIds: TopicId[], signal: AbortSignal) {
  const { environment } = broker;
  const deadlineMs = environment.monotonicMs() + BROKER_MS;
  for (let timeoutMs = BROKER_MS; timeoutMs > 0; timeoutMs = Math.ceil(deadlineMs - environment.monotonicMs())) {
    try {
      return await listReaders(brokerId, topicIds, { signal, timeoutMs });
    } catch (error) {
      if (signal.aborted || !(error instanceof FlotillaError)) throw error;
      if (error.code !== 'BROKER_NOT_AVAILABLE' && error.code !== 'COORDINATOR_LOAD_IN_PROGRESS') break;
    }
    await pause(environment, RETRY_MS, signal);
  }
  return undefined;
}
