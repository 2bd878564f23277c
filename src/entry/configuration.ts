/**
 * The payload of a configuration entry (kind `config`), big-endian:
 *
 *   0  u8   version     1
 *   1  u8   number of voters, u8 number of outgoing voters, u8 number of learners
 *   4  …    the members, in that order, 28 bytes each: u64 replicaId, u32 brokerId, 16 bytes directoryId
 */

import { readUint32, readUint64, writeInt32, writeInt64 } from '../base/big-endian.ts';
import { crc32 } from '../base/crc32.ts';
import { FlotillaError } from '../base/errors.ts';
import type { BrokerId, DirectoryId, ReplicaId } from '../base/ids.ts';
import { EntryKind } from './entry.ts';
import type { Configuration, Member, Proposal } from './types.ts';

const VERSION = 1;
const HEADER_BYTES = 4;
const MEMBER_BYTES = 28;
/** The limit on members of each kind. More voters would only slow a group down. */
const MAX_MEMBERS = 255;

/** Returns the proposal for the entry that puts a configuration in force. */
export function proposalOf(configuration: Configuration): Proposal {
  const payload = encodeConfiguration(configuration);
  return { kind: EntryKind.config, payload, recordCount: 0, payloadChecksum: crc32(payload) };
}

export function encodeConfiguration(configuration: Configuration): Uint8Array {
  const members = membersOf(configuration);
  const bytes = new Uint8Array(HEADER_BYTES + members.length * MEMBER_BYTES);
  const counts = [configuration.voters.length, configuration.outgoing.length, configuration.learners.length];
  if (counts.some((count) => count > MAX_MEMBERS))
    throw new FlotillaError('INVALID_REQUEST', `A group can have at most ${MAX_MEMBERS} members of each kind.`);
  bytes.set([VERSION, ...counts]);
  let at = HEADER_BYTES;
  for (const member of members) {
    writeInt64(bytes, at, member.replicaId);
    writeInt32(bytes, at + 8, member.brokerId);
    bytes.subarray(at + 12, at + 28).setFromHex(member.directoryId);
    at += MEMBER_BYTES;
  }
  return bytes;
}

/** Decodes a configuration entry's payload. @throws CORRUPT_MESSAGE, or UNSUPPORTED_VERSION if a newer release wrote it. */
export function decodeConfiguration(bytes: Uint8Array): Configuration {
  const [version, voters = 0, outgoing = 0, learners = 0] = bytes;
  if (version !== VERSION)
    throw new FlotillaError('UNSUPPORTED_VERSION', `Configuration version ${version} is not supported. Upgrade this broker.`);
  if (voters === 0 || bytes.length !== HEADER_BYTES + (voters + outgoing + learners) * MEMBER_BYTES) {
    throw new FlotillaError(
      'CORRUPT_MESSAGE',
      `A configuration of ${voters}+${outgoing}+${learners} members in ${bytes.length} bytes is not valid.`,
    );
  }
  const members: Member[] = [];
  for (let at = HEADER_BYTES; at < bytes.length; at += MEMBER_BYTES) members.push(readMember(bytes, at));
  return {
    voters: members.slice(0, voters),
    outgoing: members.slice(voters, voters + outgoing),
    learners: members.slice(voters + outgoing),
  };
}

/** Returns the voters, outgoing voters and learners. A replica that is both a voter and an outgoing voter appears twice. */
export function membersOf(configuration: Configuration): Member[] {
  return [...configuration.voters, ...configuration.outgoing, ...configuration.learners];
}

function readMember(bytes: Uint8Array, at: number): Member {
  return {
    replicaId: readUint64(bytes, at) as ReplicaId,
    brokerId: readUint32(bytes, at + 8) as BrokerId,
    directoryId: bytes.subarray(at + 12, at + 28).toHex() as DirectoryId,
  };
}
