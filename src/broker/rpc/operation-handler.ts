/** Builds the handler of a unary call, whose response holds either a result or an error. */
import { create, type DescMethod, type MessageInitShape, type MessageShape } from '@bufbuild/protobuf';
import { type CallContext, METADATA_INDEX_HEADER, type UnaryHandler, unaryHandler } from '../../rpc/types.ts';
import type { Call } from '../operations/call.ts';
import type { BrokerContext } from '../operations/context.ts';
import { awaitMetadata } from '../operations/decisions.ts';
import { callOf } from './call.ts';
import { errorForClient } from './wire.ts';

/** The fields with which a request may shape its {@link Call}. */
interface CallFields {
  readonly timeoutMs?: number;
  readonly forwarded?: boolean;
}

/** The fields of a method's response. */
export type Answer<M extends DescMethod> = MessageInitShape<M['output']>;

/**
 * Wraps `work` as a handler. It first waits until this broker's metadata includes the changes that the caller has made through other
 * brokers, such as a new topic or a new right. The call has the request's `timeoutMs`, if there is such a field, and otherwise
 * request.timeout.ms. An error of `work` goes into the response, as `failed` words it.
 */
export function operationHandler<M extends DescMethod>(
  broker: BrokerContext,
  method: M,
  work: (request: MessageShape<M['input']>, call: Call) => Answer<M> | Promise<Answer<M>>,
  failed: (error: unknown, context: CallContext) => object = (error, { listener }) => ({ error: errorForClient(broker, listener, error) }),
): [string, UnaryHandler] {
  return unaryHandler(method, async (request, context) => {
    const seenIndex = Number(context.headers[METADATA_INDEX_HEADER] ?? 0);
    if (seenIndex > broker.metadata.image.index) await awaitMetadata(broker, seenIndex, context.signal);
    const { timeoutMs = 0, forwarded } = request as CallFields;
    try {
      return create<M['output']>(method.output, await work(request, callOf(context, { timeoutMs }, forwarded)));
    } catch (error) {
      return create<M['output']>(method.output, failed(error, context) as Answer<M>);
    }
  });
}
