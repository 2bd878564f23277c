/**
 * LinkCall: a request from another Flotilla cluster that mirrors this one through a cluster link. It is not one of Kafka's APIs.
 * proto/flotilla/v1/link.proto defines the contents of its request and response.
 */
import { answerSourceCall } from '../../features/links/controller/source-calls.ts';
import { defineApi } from '../api.ts';
import { outcomeOf } from '../errors.ts';
import { bytes, int16, int32, string } from '../wire/primitives.ts';
import { from, nullable, struct } from '../wire/schema.ts';

/**
 * This API is not listed in ApiVersions, because some clients index arrays by API key, and this key is very large. The calling cluster
 * infers from this cluster's feature level that the API is available.
 */
export const linkCall = defineApi({
  key: 26_000,
  name: 'LinkCall',
  versions: [0, 0],
  flexibleSince: 0,
  request: struct({ call: bytes }),
  response: struct({ throttleTimeMs: from(0, int32), errorCode: int16, errorMessage: nullable(string), answer: bytes }),
  handle: async (request, call) => ({
    ...outcomeOf(undefined),
    answer: await answerSourceCall(call.operations.linkSource, call, request.call),
  }),
  refuse: ({ errorCode, errorMessage }) => ({ errorCode, errorMessage, answer: new Uint8Array() }),
});
