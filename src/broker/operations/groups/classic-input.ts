/** Validates the input of classic-protocol members. The data is opaque to the broker, but is kept in memory and in the log. */
import { copyOf } from '../../../base/bytes.ts';
import { FlotillaError } from '../../../base/errors.ts';
import { bytesOf } from '../../../coordinator/group/classic/member.ts';
import type { JoinGroupRequest, SyncGroupRequest } from '../../../coordinator/group/classic/requests.ts';
import { MAX_GROUP_BYTES } from '../../../coordinator/group/classic/roster.ts';
import type { ClassicGroupConfig } from '../../config/groups.ts';
import { MAX_NAME_LENGTH } from './group-input.ts';

/** Limit on one member's metadata, and on its assignment. By default, Kafka allows 1 MiB for all members together. */
export const MAX_MEMBER_BYTES = 4 * 1024 * 1024;
const MAX_REBALANCE_TIMEOUT_MS = 86_400_000;
/** The limit on a member's protocols. Clients list only a few, and the time to choose one is quadratic in their number. */
const MAX_PROTOCOLS = 100;

/**
 * Returns a validated copy that shares no bytes with the request, so it is safe to keep.
 * @throws INVALID_SESSION_TIMEOUT, INCONSISTENT_GROUP_PROTOCOL, INVALID_REQUEST, MESSAGE_TOO_LARGE.
 */
export function validateJoin(join: JoinGroupRequest, { minSessionTimeoutMs, maxSessionTimeoutMs }: ClassicGroupConfig): JoinGroupRequest {
  const { sessionTimeoutMs, rebalanceTimeoutMs, protocolType, protocols } = join;
  if (sessionTimeoutMs < minSessionTimeoutMs || sessionTimeoutMs > maxSessionTimeoutMs) {
    throw new FlotillaError(
      'INVALID_SESSION_TIMEOUT',
      `A session timeout of ${sessionTimeoutMs} ms is not within group.min.session.timeout.ms=${minSessionTimeoutMs} and group.max.session.timeout.ms=${maxSessionTimeoutMs}.`,
    );
  }
  if (protocolType === '' || protocols.length === 0)
    throw new FlotillaError('INCONSISTENT_GROUP_PROTOCOL', 'A member must give a protocol type and at least one protocol.');
  if (protocols.length > MAX_PROTOCOLS)
    throw new FlotillaError(
      'INCONSISTENT_GROUP_PROTOCOL',
      `A member can list at most ${MAX_PROTOCOLS} protocols, not ${protocols.length}.`,
    );
  const names = [join.instanceId, join.clientId, protocolType, ...protocols.map(({ name }) => name)];
  if (names.some(({ length }) => length > MAX_NAME_LENGTH))
    throw new FlotillaError('INVALID_REQUEST', `A member's ids and protocol names can have at most ${MAX_NAME_LENGTH} characters.`);
  const bytes = join.instanceId.length + bytesOf(join);
  if (bytes > MAX_MEMBER_BYTES) {
    throw new FlotillaError(
      'MESSAGE_TOO_LARGE',
      `The member's metadata has ${bytes} bytes, but the limit is ${MAX_MEMBER_BYTES}. Subscribe to fewer topics, or by pattern.`,
    );
  }
  return {
    ...join,
    rebalanceTimeoutMs: Math.min(rebalanceTimeoutMs < 0 ? sessionTimeoutMs : rebalanceTimeoutMs, MAX_REBALANCE_TIMEOUT_MS),
    protocols: protocols.map(({ name, metadata }) => ({ name, metadata: copyOf(metadata) })),
  };
}

/** Returns validated copies that are safe to keep. @throws MESSAGE_TOO_LARGE. */
export function validateAssignments(assignments: SyncGroupRequest['assignments']): SyncGroupRequest['assignments'] {
  let bytes = 0;
  for (const [memberId, assignment] of assignments) {
    bytes += memberId.length + assignment.length;
    if (assignment.length > MAX_MEMBER_BYTES) {
      throw new FlotillaError(
        'MESSAGE_TOO_LARGE',
        `The assignment of member ${memberId} has ${assignment.length} bytes, but the limit is ${MAX_MEMBER_BYTES}.`,
      );
    }
  }
  if (bytes > MAX_GROUP_BYTES)
    throw new FlotillaError('MESSAGE_TOO_LARGE', `The group's assignments have ${bytes} bytes, but the limit is ${MAX_GROUP_BYTES}.`);
  return new Map([...assignments].map(([memberId, assignment]) => [memberId, copyOf(assignment)]));
}
