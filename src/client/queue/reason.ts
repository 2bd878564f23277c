/** Turns what a handler has thrown into the reason of its job's failure. */
import { formatValue } from '../../base/format-value.ts';
import { isError } from '../../base/realms.ts';

/** A chain of causes may be a circle. */
const MAX_CAUSES = 4;

/** It includes the causes, because `fetch` and many libraries say only there what failed. */
export function reasonOf(thrown: unknown): string {
  let reason = textOf(thrown);
  let cause = causeOf(thrown);
  for (let count = 0; count < MAX_CAUSES && cause !== undefined; count++, cause = causeOf(cause)) {
    const text = textOf(cause);
    if (!reason.includes(text)) reason += `: ${text}`;
  }
  return reason;
}

function causeOf(thrown: unknown): unknown {
  return isError(thrown) ? (thrown.cause ?? undefined) : undefined;
}

/** Node reports a refused connection to a name with several addresses without a message, and some libraries throw plain objects. */
function textOf(thrown: unknown): string {
  try {
    const error = thrown instanceof AggregateError && thrown.message === '' ? (thrown.errors[0] ?? thrown) : thrown;
    const shown: unknown = (error as Partial<Error> | undefined)?.message || error;
    const text = String(shown);
    // The values of an object's fields may be secrets, and all readers of the topic see the reason.
    return text === '' || text === '[object Object]' ? formatValue(shown) : text;
  } catch {
    // An object without a prototype has no text.
    return formatValue(thrown);
  }
}
