/** Equality and division of JSON values, as JSON Schema means them. */

/** Equal for equal values, whatever the order of their keys. */
export function keyOf(value: unknown): string {
  if (typeof value !== 'object' || value === null) return typeof value === 'string' ? JSON.stringify(value) : String(value);
  if (Array.isArray(value)) return `[${value.map(keyOf).join(',')}]`;
  const members = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
  return `{${members.map(([key, member]) => `${JSON.stringify(key)}:${keyOf(member)}`).join(',')}}`;
}

/** In decimal, as people write numbers: 19.99 is a multiple of 0.01, though the doubles leave a remainder. */
export function isMultiple(value: number, of: number): boolean {
  if (Number.isSafeInteger(value) && Number.isSafeInteger(of)) return value % of === 0;
  if (!Number.isFinite(value)) return false;
  const [a, b] = [decimalOf(value), decimalOf(of)];
  const exponent = Math.min(a.exponent, b.exponent);
  return (a.digits * 10n ** BigInt(a.exponent - exponent)) % (b.digits * 10n ** BigInt(b.exponent - exponent)) === 0n;
}

function decimalOf(value: number): { readonly digits: bigint; readonly exponent: number } {
  const [mantissa = '', exponent] = value.toExponential().split('e');
  const [whole, fraction = ''] = mantissa.split('.');
  return { digits: BigInt(`${whole}${fraction}`), exponent: Number(exponent) - fraction.length };
}

/** Keys of `keyOf` for a message: the first few, each cut short. */
export function someOf(keys: Iterable<string>): string {
  const first: string[] = [];
  for (const key of keys) {
    if (first.length === 10) return `${first.join(', ')}, …`;
    first.push(key.length > 60 ? `${key.slice(0, 60)}…` : key);
  }
  return first.join(', ');
}
