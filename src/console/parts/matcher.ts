/** How all search fields match: every word must occur in one of the texts, ignoring case. */
export function matcherOf(search: string): (...texts: readonly string[]) => boolean {
  const words = search.toLowerCase().match(/\S+/g) ?? [];
  return (...texts) => {
    const text = texts.join(' ').toLowerCase();
    return words.every((word) => text.includes(word));
  };
}
