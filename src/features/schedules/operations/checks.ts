/**
 * Checks that a schedule can send: the topic must accept the schedule's record, and the user who owns the schedule must be allowed to write
 * to the topic.
 */
import { quotedCommand } from '../../../base/command-line.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { quoted } from '../../../base/format-value.ts';
import { isInternal, isWorkersOwn } from '../../../base/internal-topics.ts';
import { protectedTopic } from '../../../broker/config/protected-topics.ts';
import type { BrokerContext } from '../../../broker/operations/context.ts';
import type { Partition } from '../../../broker/partition/partition.ts';
import { grantAdvice } from '../../../contracts/grant-advice.ts';
import type { ScheduleSettings, TickRecord } from '../../../queue/schedules/changes.ts';
import { sizeOfRecord } from '../../../queue/schedules/table.ts';
import { readStamp, wasRemoved } from '../../../security/owner.ts';
import { TickBatch } from '../tick-batch.ts';

const MAX_NAME_LENGTH = 200;
const MAX_RECORD_BYTES = 64 << 10;

/** Caches the permission check of each schedule's owner, until the users or the ACLs change. */
const verdicts = new WeakMap<ScheduleSettings, { readonly security: object; readonly problem: string | undefined }>();

/**
 * Validates a schedule's topic name, its own name and its record, as far as that is possible without the cluster's state.
 * @throws INVALID_TOPIC_EXCEPTION, INVALID_REQUEST, INVALID_RECORD, MESSAGE_TOO_LARGE.
 */
export function checkInput(topic: string, name: string, record: TickRecord): void {
  if (isInternal(topic) || isWorkersOwn(topic) || protectedTopic(topic) !== undefined)
    throw new FlotillaError('INVALID_TOPIC_EXCEPTION', `${topic} is an internal topic, and cannot have schedules.`);
  // The names "." and ".." are refused too, because they cannot be a segment of a URL's path.
  if (name.length > MAX_NAME_LENGTH || name !== name.trim() || /^\.{0,2}$|\p{Cc}/u.test(name)) {
    const rule = `Give 1 to ${MAX_NAME_LENGTH} characters, without control characters or spaces at the ends.`;
    throw new FlotillaError('INVALID_REQUEST', `A schedule cannot have the name ${quoted(name)}. ${rule}`);
  }
  // Refuses Flotilla's own headers, because a job id, a due time or an expiry would be the same for every tick.
  const own = record.headers.find(({ key }) => key.startsWith('flotilla-'));
  if (own !== undefined)
    throw new FlotillaError('INVALID_RECORD', `A schedule cannot set ${quoted(own.key)}. Remove the headers that begin with flotilla-.`);
  if (sizeOfRecord(record) > MAX_RECORD_BYTES)
    throw new FlotillaError('MESSAGE_TOO_LARGE', `A schedule's record can have ${MAX_RECORD_BYTES} bytes. Let it refer to larger data.`);
}

/**
 * Checks that the topic would accept a tick of this schedule.
 * @throws INVALID_RECORD, MESSAGE_TOO_LARGE, and the errors of RecordChecks.refusalOf.
 */
export async function checkRecord(broker: BrokerContext, home: Partition, settings: ScheduleSettings): Promise<void> {
  const { topic, compaction, maxMessageBytes } = home;
  if (compaction.compacts && settings.record.key === null)
    throw new FlotillaError('INVALID_RECORD', `Topic ${topic} is compacted (cleanup.policy). Give the schedule a key.`);
  const sample = new TickBatch(broker.crc32c, 0, 0);
  sample.add(settings, 0, { ticks: [0], skipped: 0 });
  if (sample.sizeBytes > maxMessageBytes) {
    throw new FlotillaError(
      'MESSAGE_TOO_LARGE',
      `A tick takes ${sample.sizeBytes} bytes, but topic ${topic} has max.message.bytes=${maxMessageBytes}. Raise that, or shorten the record.`,
    );
  }
  const deadlineMs = broker.environment.monotonicMs() + broker.config.requestTimeoutMs;
  const refusal = await broker.late.recordChecks.value.refusalOf(home, sample.build(0), deadlineMs);
  if (refusal !== undefined) throw refusal;
}

/** Returns why the user who owns the schedule may not write to the topic, and what to do about it. Returns undefined if they may. */
export function ownerProblem(broker: BrokerContext, topic: string, settings: ScheduleSettings): string | undefined {
  if (!broker.authorizer.isEnforced) return undefined;
  const { security } = broker.metadata.image;
  if (verdicts.get(settings)?.security !== security) verdicts.set(settings, { security, problem: judgeOwner(broker, topic, settings) });
  return verdicts.get(settings)?.problem;
}

function judgeOwner({ authorizer, metadata }: BrokerContext, topic: string, { name, owner }: ScheduleSettings): string | undefined {
  const { principal, host } = owner;
  const stamp = readStamp(owner.stamp);
  const isRemoved = wasRemoved(metadata.image.security, principal, stamp);
  const who = { principal, host, claim: stamp.claim };
  if (!isRemoved && authorizer.allows(who, 'produce', topic)) return undefined;
  const advice = `${quotedCommand`flotilla schedule owner ${topic} ${name} USER`} gives it another.`;
  if (isRemoved) return `Its owner ${principal} was removed. ${advice}`;
  const right = { principal, operation: 'write', resourceType: 'topic', name: topic };
  return `Its owner ${principal} may not write to ${topic}. ${grantAdvice(right, authorizer.forbids(who, 'produce', topic))} Or ${advice}`;
}
