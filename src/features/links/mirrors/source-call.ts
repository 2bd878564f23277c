/**
 * Encodes the calls that only a Flotilla source supports, and their answers. src/features/links/controller/source-calls.ts is the answering
 * side.
 */

import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { FlotillaError } from '../../../base/errors.ts';
import type { SourceCutAnswerSchema } from '../../../gen/flotilla/v1/link_cut_pb.ts';
import { type SourceAnswer, SourceAnswerSchema, type SourceCall, SourceCallSchema } from '../../../gen/flotilla/v1/link_pb.ts';
import type { LinkSource } from './source.ts';

export type { SourceCall, TopicOrigin } from '../../../gen/flotilla/v1/link_pb.ts';

/** The fields of the Protobuf message with which a source cluster answers a link's call. */
export type SourceAnswerInit = MessageInitShape<typeof SourceAnswerSchema>;

/** @throws INVALID_REQUEST. */
export function decodeSourceCall(request: Uint8Array): SourceCall {
  try {
    return fromBinary(SourceCallSchema, request);
  } catch {
    throw new FlotillaError('INVALID_REQUEST', "The link's call cannot be read.");
  }
}

export function encodeSourceAnswer(answer: SourceAnswerInit): Uint8Array {
  return toBinary(SourceAnswerSchema, create(SourceAnswerSchema, answer));
}

/** @throws The errors of LinkSource. */
export async function callSource(
  source: LinkSource,
  broker: number | undefined,
  of: NonNullable<MessageInitShape<typeof SourceCallSchema>['of']>,
  signal: AbortSignal,
): Promise<SourceAnswer> {
  const request = toBinary(SourceCallSchema, create(SourceCallSchema, { of }));
  return fromBinary(SourceAnswerSchema, await source.call(broker, request, signal));
}

export type { TopicAtCut } from '../../../gen/flotilla/v1/link_cut_pb.ts';

/** A consistent cut, as a source sends it. */
export type CutAnswer = MessageInitShape<typeof SourceCutAnswerSchema>;
