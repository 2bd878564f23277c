/** A feed is a stream of JSON values that a page subscribes to by name, on the one WebSocket that it has. */
import type * as v from 'valibot';
import type { ApiRequest } from '../endpoint.ts';

export interface FeedRequest<Input> extends ApiRequest<Input> {
  /** The subscriber has just changed something, so a sample from before is of no use. */
  readonly fresh: boolean;
}

export interface Feed<Input extends v.ObjectEntries = v.ObjectEntries> {
  readonly name: string;
  readonly input: Input;
  /**
   * Pulled as fast as the socket takes the values. It must end when `signal` aborts, which it also does when the page leaves the feed. An error ends
   * this subscription only.
   */
  open(request: FeedRequest<v.InferOutput<v.ObjectSchema<Input, undefined>>>): AsyncIterable<unknown>;
}

export function feed<Input extends v.ObjectEntries>(declared: Feed<Input>): Feed {
  return declared as unknown as Feed;
}
