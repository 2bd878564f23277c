/** The isolation levels of the gRPC API. */
import { IsolationLevel } from '../../gen/flotilla/v1/data_pb.ts';
import type { Isolation } from '../partition/partition.ts';

export const isolations: Readonly<Record<IsolationLevel, Isolation | undefined>> = {
  [IsolationLevel.UNSPECIFIED]: undefined,
  [IsolationLevel.READ_COMMITTED]: 'read_committed',
  [IsolationLevel.READ_UNCOMMITTED]: 'read_uncommitted',
};
