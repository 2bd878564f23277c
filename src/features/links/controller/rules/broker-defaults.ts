/**
 * Compares the settings of the source's brokers with this cluster's, where clients would notice a difference. The mirrors get the defaults
 * of topics as their own settings (../topic-settings.ts), so those matter only for the topics that are created after the move.
 */
import { FlotillaError } from '../../../../base/errors.ts';
import { plainValue } from '../../../../broker/config/setting-type.ts';
import { rowOf } from '../../../../broker/config/sources.ts';
import { parseOwnValue } from '../../../../broker/config/value.ts';
import { topicConfigs } from '../../../../broker/operations/configs/describe-configs.ts';
import { orRefusal } from '../../../../broker/operations/security/change.ts';
import type { LinkFinding } from '../../../../contracts/links.ts';
import type { SourceSetting } from '../../mirrors/source.ts';
import { findingAbout } from '../findings.ts';
import type { SyncRound } from '../sync.ts';
import { withTimestampLimits } from '../timestamp-limits.ts';

/**
 * What this cluster's value must be, compared with the source's, so that clients keep working. A retention is never lowered, since that
 * would delete records of the topics that are here.
 */
const NEEDS = {
  'auto.create.topics.enable': 'same',
  'group.consumer.max.session.timeout.ms': 'at-least',
  'group.consumer.min.session.timeout.ms': 'at-most',
  'group.max.session.timeout.ms': 'at-least',
  'group.max.size': 'at-least',
  'group.min.session.timeout.ms': 'at-most',
  'log.cleaner.delete.retention.ms': 'at-least',
  'log.cleaner.min.compaction.lag.ms': 'at-least',
  'log.message.timestamp.after.max.ms': 'at-least',
  'log.message.timestamp.before.max.ms': 'at-least',
  'log.message.timestamp.type': 'same',
  'log.retention.bytes': 'at-least',
  'log.retention.ms': 'at-least',
  'message.max.bytes': 'at-least',
  'num.partitions': 'same',
  'offset.metadata.max.bytes': 'at-least',
  'offsets.retention.minutes': 'at-least',
  'producer.id.expiration.ms': 'at-least',
  'socket.request.max.bytes': 'at-least',
  'transaction.max.timeout.ms': 'at-least',
  'transactional.id.expiration.ms': 'at-least',
} as const;

type Values = ReadonlyMap<string, string | undefined>;

/** @throws The errors of LinkSource. */
export async function checkBrokerDefaults(round: SyncRound): Promise<LinkFinding[]> {
  const settings = await round.source.brokerConfigs(round.signal);
  if (settings instanceof FlotillaError)
    throw new FlotillaError('LINK_SOURCE_FAILED', `The brokers' defaults were not compared. ${settings.message}`);
  const theirs = sourceValues(settings);
  const ours = localValues(round);
  const describe = (key: string) => `${key} (${theirs.get(key)} at the source, ${ours.get(key)} here)`;
  const differing = Object.entries(NEEDS).flatMap(([key, need]) => (meets(need, ours.get(key), theirs.get(key)) ? [] : key));
  const settable = differing.filter((key) => isAccepted(key, theirs.get(key) ?? ''));
  const beyondRange = differing.filter((key) => !settable.includes(key));
  const command = `flotilla config set cluster ${settable.map((key) => `${key}=${theirs.get(key)}`).join(' ')}`;
  const differs = `These settings of the brokers differ in a way that clients can notice. Mirrors get their source's topic settings, but new topics, groups and transactions get this cluster's. To take the source's, run ${command}`;
  const beyond = "Flotilla does not take the source's values of these settings. Check that no client needs them.";
  const policy = `New topics get another cleanup policy here. Create them with cleanup.policy set. A change of the cluster's default would also remove records from the topics that exist.`;
  const compression =
    "The source's brokers compress batches again. Flotilla stores them as they come, so set compression.type in the producers.";
  const policyKeys = ['log.cleanup.policy'].filter((key) => !meets('same', sortedList(ours.get(key)), sortedList(theirs.get(key))));
  const codec = theirs.get('compression.type') ?? 'producer';
  return [
    ...findingAbout(settable.map(describe), 'warning', 'defaults-differ', differs),
    ...findingAbout(beyondRange.map(describe), 'warning', 'defaults-beyond-range', beyond),
    ...findingAbout(policyKeys.map(describe), 'warning', 'default-cleanup-policy', policy),
    ...findingAbout(codec === 'producer' ? [] : [`compression.type=${codec}`], 'warning', 'default-compression', compression),
  ];
}

function sourceValues(settings: readonly SourceSetting[]): Values {
  const values = new Map(withTimestampLimits(settings, 'log.').map(({ key, value }) => [key, value]));
  const minutes = Number(values.get('log.retention.minutes') ?? 60 * Number(values.get('log.retention.hours')));
  if (!values.has('log.retention.ms') && !Number.isNaN(minutes)) values.set('log.retention.ms', String(Math.max(-1, minutes * 60_000)));
  return values;
}

function localValues({ context: { broker, dynamic } }: SyncRound): Values {
  const values = new Map<string, string | undefined>();
  for (const { key, value } of dynamic.now.settings) {
    const row = rowOf(key);
    if (row !== undefined && !row.isSecret) values.set(key, plainValue(row, value));
  }
  // By default, offsets stay as long as their records, which no number of minutes would improve.
  if (dynamic.now.groups.keepsOffsetsWithRecords) values.set('offsets.retention.minutes', String(Number.MAX_SAFE_INTEGER));
  // The retention may be given in three units. A topic's default is the one that applies.
  const ofTopics = topicConfigs(new Map(), dynamic, broker.metadata.image.brokerConfigs);
  return values.set('log.retention.ms', ofTopics.find(({ key }) => key === 'retention.ms')?.plainValue);
}

function meets(need: (typeof NEEDS)[keyof typeof NEEDS], ours: string | undefined, theirs: string | undefined): boolean {
  if (ours === undefined || theirs === undefined) return true;
  if (need === 'same') return ours.toLowerCase() === theirs.toLowerCase();
  const amountOf = (text: string) => (Number(text) < 0 ? Number.POSITIVE_INFINITY : Number(text));
  return need === 'at-least' ? amountOf(ours) >= amountOf(theirs) : amountOf(ours) <= amountOf(theirs);
}

/** Whether the value has its full effect here. It must also be one plain word, because it goes into a command. */
function isAccepted(key: string, value: string): boolean {
  const row = rowOf(key);
  return row !== undefined && /^[\w-]+$/.test(value) && !(orRefusal(() => parseOwnValue(row, value)) instanceof FlotillaError);
}

function sortedList(text: string | undefined): string | undefined {
  return text?.replaceAll(' ', '').split(',').sort().join(',');
}
