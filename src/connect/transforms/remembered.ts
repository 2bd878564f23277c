const MAX_REMEMBERED = 1_000;

/** Remembers the results for recent texts, such as the names of topics. It starts afresh when it is full. */
export function remembered<Result extends NonNullable<unknown>>(compute: (text: string) => Result): (text: string) => Result {
  const known = new Map<string, Result>();
  return (text) => {
    let result = known.get(text);
    if (result !== undefined) return result;
    if (known.size === MAX_REMEMBERED) known.clear();
    result = compute(text);
    known.set(text, result);
    return result;
  };
}
