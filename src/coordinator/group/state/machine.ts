/** The log of a partition of __consumer_offsets as a replicated state machine. */
import type { StateMachine } from '../../../rsm/types.ts';
import { applyGroupRecords, noGroups } from './apply.ts';
import { decodeGroups, encodeGroups } from './checkpoint.ts';
import type { GroupsDelta, GroupsImage } from './image.ts';
import { type GroupRecord, groupCodec } from './records.ts';

export const groupsMachine: StateMachine<GroupsImage, GroupRecord, GroupsDelta> = {
  empty: noGroups,
  codec: groupCodec,
  apply: (state, _index, records) => applyGroupRecords(state, records),
  encodeState: encodeGroups,
  decodeState: decodeGroups,
};
