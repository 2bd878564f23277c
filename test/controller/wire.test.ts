import { create } from '@bufbuild/protobuf';
import { describe, expect, test } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import { errorToWire, operationFromWire, replicaFromWire } from '../../src/controller/wire.ts';
import { ChangeBrokerStateSchema, OperateRequestSchema } from '../../src/gen/flotilla/v1/admin_pb.ts';
import { ReplicaIdentitySchema } from '../../src/gen/flotilla/v1/controller_pb.ts';
import { refusal } from '../refusal.ts';

describe('an error on the wire', () => {
  const leader = { brokerId: 2, address: 'b:1', leaderEpoch: 7 };

  test('carries its code, message and retriable flag, and the leader for NOT_CONTROLLER', () => {
    const refused = errorToWire(new FlotillaError('NOT_CONTROLLER', 'not me'), leader);
    expect(refused).toMatchObject({ code: 41, message: 'not me', retriable: true, leader });
    expect(errorToWire(new FlotillaError('NOT_CONTROLLER', 'not me'), undefined).leader).toBeUndefined();
    const other = errorToWire(new FlotillaError('INVALID_CONFIG', 'no such key'), leader);
    expect(other).toMatchObject({ code: 40, message: 'no such key', retriable: false });
    expect(other.leader).toBeUndefined();
  });

  test('of an unexpected type keeps its message', () => {
    expect(errorToWire(new TypeError('x is not a function'), leader)).toMatchObject({ code: -1, message: 'x is not a function' });
  });
});

describe('a request from another release', () => {
  test('is refused with advice if the operation is unknown', () => {
    expect(() => operationFromWire(create(OperateRequestSchema))).toThrow(
      refusal('UNSUPPORTED_VERSION', /does not support that operation\. Use a newer broker, or upgrade/),
    );
  });

  test('is refused if the broker state is unknown', () => {
    const change = create(ChangeBrokerStateSchema, { brokerId: 4, state: 9 as never, force: false });
    expect(() => operationFromWire(create(OperateRequestSchema, { operation: { case: 'changeBrokerState', value: change } }))).toThrow(
      expect.objectContaining({
        code: 'INVALID_REQUEST',
        message: 'Broker state 9 is unknown. The states are active, draining, decommissioning.',
      }),
    );
  });

  test('is refused if a replica has a malformed directory id', () => {
    const identity = create(ReplicaIdentitySchema, { replicaId: 3n, brokerId: 2, directoryId: '/data' });
    expect(() => replicaFromWire(identity)).toThrow(
      expect.objectContaining({ code: 'INVALID_REQUEST', message: 'A directory id must have 32 hex digits.' }),
    );
  });
});
