/** The layouts of the values that appear both in records (records.ts) and in checkpoints (checkpoint.ts). */

import type { BrokerId } from '../base/ids.ts';
import { MalformedRecordError } from '../rsm/codec.ts';
import { array, converted, ids, oneOf, optional, settings, string, struct, u8, varint } from '../rsm/layout.ts';
import { FEATURE_LEVEL } from './feature-levels.ts';
import { brokerStates, type ProcessRoles } from './image.ts';

/** A broker refuses a level that is higher than its release supports. It would otherwise ignore what that level adds. */
export const featureLevel = converted(
  varint,
  (level: number) => level,
  (level) => {
    if (level <= FEATURE_LEVEL) return level;
    throw new MalformedRecordError(
      `The cluster is at feature level ${level}, and this release supports ${FEATURE_LEVEL}. Upgrade this broker.`,
    );
  },
);

/** A broker's id, or 0 for none. */
export const brokerOrNone = converted(
  varint,
  (brokerId: BrokerId | undefined) => brokerId ?? 0,
  (number) => (number === 0 ? undefined : (number as BrokerId)),
);

export const registration = struct({
  brokerId: ids.broker,
  directoryId: ids.directory,
  incarnation: varint,
  rack: optional(string),
  listeners: settings,
  peerAddress: string,
});

export const brokerState = oneOf(brokerStates, 'broker state');

/** 1 for a broker, 2 for a controller, and 3 for both. */
export const processRoles = converted(
  u8,
  ({ broker, controller }: ProcessRoles) => (broker ? 1 : 0) + (controller ? 2 : 0),
  (roles) => {
    if (roles < 1 || roles > 3) throw new MalformedRecordError(`The value ${roles} is not a valid set of process roles.`);
    return { broker: roles % 2 === 1, controller: roles >= 2 };
  },
);

export const quorumRecovery = struct({
  generation: varint,
  brokerId: ids.broker,
  lastIndex: varint,
  lastTerm: varint,
  atMs: varint,
  fromReplicaId: varint,
  toReplicaId: varint,
});

export const disk = struct({ brokerId: ids.broker, directoryId: ids.directory });
export const assignments = array(struct({ replicaId: ids.replica, ...disk.fields }));
