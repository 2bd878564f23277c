/** Confluent's lists hold details that take a call for each item. */

import { concurrently } from '../../base/concurrently.ts';
import { type ErrorCode, FlotillaError } from '../../base/errors.ts';

const MAX_CONCURRENT_CALLS = 16;
const gone: readonly ErrorCode[] = ['UNKNOWN_TOPIC_OR_PARTITION', 'GROUP_ID_NOT_FOUND'];

/** Returns the results in the order of the items. Items that were deleted in the meantime are left out. */
export async function askEach<Item, Answer>(items: readonly Item[], ask: (item: Item) => Promise<Answer>): Promise<Answer[]> {
  const answers = items.map((): Answer[] => []);
  await concurrently([...items.entries()], MAX_CONCURRENT_CALLS, async ([at, item]) => {
    try {
      answers[at] = [await ask(item)];
    } catch (error) {
      if (!(error instanceof FlotillaError && gone.includes(error.code))) throw error;
    }
  });
  return answers.flat();
}
