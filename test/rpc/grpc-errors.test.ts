/** Tests the meaning of gRPC statuses that come from grpc-js itself or from a proxy, not from a broker. */
import { type ServiceError, status } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import { fromServiceError } from '../../src/rpc/grpc-errors.ts';

const errorFor = (code: status, details: string) => {
  const error: Partial<ServiceError> & Error = Object.assign(new Error(`${code} ${status[code]}: ${details}`), { code, details });
  const { code: known, retriable, message } = fromServiceError(error, 'b1:9092');
  return [known, retriable, message];
};

// These texts come from grpc-js 1.14, Go's library and Envoy.
it.each([
  ['Received message larger than max (70000000 vs 67108864)', 'MESSAGE_TOO_LARGE', false],
  ['Attempted to send message with a size larger than 67108864', 'MESSAGE_TOO_LARGE', false],
  ['Received message that decompresses to a size larger than 67108864', 'MESSAGE_TOO_LARGE', false],
  ['grpc: received message larger than max (70000000 vs. 4194304)', 'MESSAGE_TOO_LARGE', false],
  ['Bandwidth exhausted or memory limit exceeded', 'THROTTLING_QUOTA_EXCEEDED', true],
  ['local_rate_limited', 'THROTTLING_QUOTA_EXCEEDED', true],
  ['', 'THROTTLING_QUOTA_EXCEEDED', true],
])('RESOURCE_EXHAUSTED, "%s", is %s', (details, code, retriable) => {
  expect(errorFor(status.RESOURCE_EXHAUSTED, details).slice(0, 2)).toEqual([code, retriable]);
});

it.each<[status, string, string, boolean, string]>([
  [status.UNIMPLEMENTED, 'The server does not implement the method /a/b', 'UNSUPPORTED_VERSION', false, 'does not serve this call'],
  [status.UNIMPLEMENTED, 'unknown service flotilla.v1.Admin', 'UNSUPPORTED_VERSION', false, 'does not serve this call'],
  [status.UNIMPLEMENTED, 'Received HTTP status code 404', 'NETWORK_EXCEPTION', true, 'is not a broker, or is a proxy with no route to one'],
  [status.UNIMPLEMENTED, '', 'NETWORK_EXCEPTION', true, 'is not a broker, or is a proxy with no route to one'],
  [
    status.PERMISSION_DENIED,
    'RBAC: access denied',
    'NETWORK_EXCEPTION',
    false,
    'A proxy at b1:9092 rejects this client: RBAC: access denied',
  ],
  [status.UNAUTHENTICATED, 'Received HTTP status code 401', 'NETWORK_EXCEPTION', false, 'rejects this client'],
  [status.INTERNAL, 'Request message serialization failure: invalid uint32: -1', 'INVALID_REQUEST', false, 'invalid uint32: -1'],
  [status.INTERNAL, 'Received RST_STREAM with code 2 (Internal server error)', 'NETWORK_EXCEPTION', true, "can't be reached"],
  [status.UNAVAILABLE, 'no healthy upstream', 'NETWORK_EXCEPTION', true, "b1:9092 can't be reached: no healthy upstream"],
  [status.UNKNOWN, 'Received HTTP status code 500', 'NETWORK_EXCEPTION', true, "can't be reached"],
  [status.UNKNOWN, 'Received HTTP status code 413', 'MESSAGE_TOO_LARGE', false, 'client_max_body_size 0'],
  [status.DEADLINE_EXCEEDED, 'Deadline exceeded', 'REQUEST_TIMED_OUT', true, 'did not answer in time'],
])('status %i, "%s", is %s', (code, details, known, retriable, message) => {
  expect(errorFor(code, details)).toEqual([known, retriable, expect.stringContaining(message)]);
});
