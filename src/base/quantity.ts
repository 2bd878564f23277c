/** Numbers with units, as configurations write them: `64MiB`, `30s`. */

export const byteUnits: Readonly<Record<string, number>> = {
  '': 1,
  b: 1,
  kb: 1000,
  mb: 1000 ** 2,
  gb: 1000 ** 3,
  kib: 1024,
  mib: 1024 ** 2,
  gib: 1024 ** 3,
  tib: 1024 ** 4,
};
export const durationUnits: Readonly<Record<string, number>> = {
  '': 1,
  ms: 1,
  s: 1000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/** Parses a number with a unit, or in a YAML form such as `1e3`, `0x10` or `0o17`. Returns NaN for anything else. */
export function numberOf(text: string, units: Readonly<Record<string, number>>): number {
  if (/^0(?:x[\da-f]+|o[0-7]+)$/i.test(text)) return Number(text);
  const match = /^([+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?)\s*([a-z]*)$/i.exec(text);
  const unit = units[(match?.[2] ?? '').toLowerCase()];
  return match === null || unit === undefined ? Number.NaN : Number(match[1]) * unit;
}
