/** Answers a request for many groups without holding up the broker's other clients. */
import { slicesOf } from '../../base/slices.ts';
import type { KafkaCall } from '../api.ts';

export const SLICE_GROUPS = 100;

/** Answers a slice of the items at a time, each in its own turn of the event loop. The answers are in the order of the items. */
export async function inSlices<T, R>({ operations }: KafkaCall, items: readonly T[], response: (item: T) => Promise<R>): Promise<R[]> {
  const responses: R[] = [];
  for await (const slice of slicesOf(items, operations.broker.environment, SLICE_GROUPS))
    responses.push(...(await Promise.all(slice.map((item) => response(item)))));
  return responses;
}
