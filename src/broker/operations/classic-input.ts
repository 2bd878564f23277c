/** What members of Kafka's classic protocol bring, checked: it is kept in memory and in the log, and only they understand it. */
import { copyOf } from '../../base/bytes.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { ClassicJoin, ClassicSync } from '../../coordinator/group/classic-calls.ts';
import { bytesOf } from '../../coordinator/group/classic-member.ts';
import { MAX_GROUP_BYTES } from '../../coordinator/group/classic-roster.ts';
import type { ClassicGroupConfig } from '../config/groups.ts';

/** Of one member: all that it says of itself, or its share. An entry of the log has room for it. */
export const MAX_MEMBER_BYTES = 512 * 1024;
const MAX_REBALANCE_TIMEOUT_MS = 86_400_000;
/** Clients name a handful. The time to choose one grows with the square of their number. */
const MAX_PROTOCOLS = 100;
/** Other clients are told these names, in older versions as strings of at most 32,767 bytes. A character takes up to three. */
const MAX_NAME_LENGTH = 10_000;

/** One that may be kept: its bytes are no part of the message that they came with. Errors: INVALID_SESSION_TIMEOUT, INCONSISTENT_GROUP_PROTOCOL, INVALID_REQUEST, MESSAGE_TOO_LARGE. */
export function checkedJoin(join: ClassicJoin, { minSessionTimeoutMs, maxSessionTimeoutMs }: ClassicGroupConfig): ClassicJoin {
  const { sessionTimeoutMs, rebalanceTimeoutMs, protocolType, protocols } = join;
  if (sessionTimeoutMs < minSessionTimeoutMs || sessionTimeoutMs > maxSessionTimeoutMs) {
    throw new FlotillaError(
      'INVALID_SESSION_TIMEOUT',
      `A session timeout of ${sessionTimeoutMs} ms is not within group.min.session.timeout.ms=${minSessionTimeoutMs} and group.max.session.timeout.ms=${maxSessionTimeoutMs}.`,
    );
  }
  if (protocolType === '' || protocols.length === 0)
    throw new FlotillaError('INCONSISTENT_GROUP_PROTOCOL', 'A member says of what type it is, and names a protocol at least.');
  if (protocols.length > MAX_PROTOCOLS)
    throw new FlotillaError('INCONSISTENT_GROUP_PROTOCOL', `A member names at most ${MAX_PROTOCOLS} protocols, not ${protocols.length}.`);
  const names = [join.instanceId, join.clientId, protocolType, ...protocols.map(({ name }) => name)];
  if (names.some(({ length }) => length > MAX_NAME_LENGTH))
    throw new FlotillaError('INVALID_REQUEST', `A member's ids and protocol names have at most ${MAX_NAME_LENGTH} characters.`);
  const bytes = join.instanceId.length + bytesOf(join);
  if (bytes > MAX_MEMBER_BYTES) {
    throw new FlotillaError(
      'MESSAGE_TOO_LARGE',
      `The member says ${bytes} bytes of itself, at most ${MAX_MEMBER_BYTES} are kept: let it subscribe to fewer topics, or by pattern.`,
    );
  }
  return {
    ...join,
    rebalanceTimeoutMs: Math.min(rebalanceTimeoutMs < 0 ? sessionTimeoutMs : rebalanceTimeoutMs, MAX_REBALANCE_TIMEOUT_MS),
    protocols: protocols.map(({ name, metadata }) => ({ name, metadata: copyOf(metadata) })),
  };
}

/** Those that may be kept. Errors: MESSAGE_TOO_LARGE. */
export function checkedAssignments(assignments: ClassicSync['assignments']): ClassicSync['assignments'] {
  let bytes = 0;
  for (const [memberId, assignment] of assignments) {
    bytes += memberId.length + assignment.length;
    if (assignment.length > MAX_MEMBER_BYTES) {
      throw new FlotillaError(
        'MESSAGE_TOO_LARGE',
        `The assignment of member ${memberId} has ${assignment.length} bytes, at most ${MAX_MEMBER_BYTES} are kept.`,
      );
    }
  }
  if (bytes > MAX_GROUP_BYTES)
    throw new FlotillaError('MESSAGE_TOO_LARGE', `The assignments of a group have ${bytes} bytes, at most ${MAX_GROUP_BYTES} are kept.`);
  return new Map([...assignments].map(([memberId, assignment]) => [memberId, copyOf(assignment)]));
}
