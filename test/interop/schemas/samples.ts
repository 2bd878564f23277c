/** One value as each program spells it. The spellings are written out, so that none comes from the code that is tested. */
export interface Sample {
  /** A Python expression. */
  readonly python: string;
  /** The JSON that is shown in each form. */
  readonly standard: unknown;
  readonly readable: unknown;
  /** The JSON that is sent in both forms. Default: what the form shows. */
  readonly sent?: unknown;
  /** The SDK's value in the standard form, and in the readable form. */
  readonly sdk: unknown;
  readonly sdkReadable: unknown;
}

export type Row = Readonly<Record<string, Sample>>;

export function sample(python: string, standard: unknown, others: Partial<Sample> = {}): Sample {
  return { python, standard, readable: standard, sdk: standard, sdkReadable: others.sdk ?? standard, ...others };
}

/** A JSON number with all its digits. */
export function bare(digits: bigint | string): unknown {
  return (JSON as unknown as { rawJSON(text: string): unknown }).rawJSON(String(digits));
}

/** Returns as many rows as the longest column has samples. Shorter columns repeat. */
export function rowsOf(columns: Readonly<Record<string, readonly Sample[]>>): Row[] {
  const length = Math.max(...Object.values(columns).map((samples) => samples.length));
  const entries = Object.entries(columns);
  return Array.from({ length }, (_, at) => Object.fromEntries(entries.map(([name, samples]) => [name, samples[at % samples.length]!])));
}

export function spelled(row: Row, spell: (each: Sample) => unknown): Record<string, unknown> {
  return Object.fromEntries(Object.entries(row).map(([name, each]) => [name, spell(each)]));
}

export function pythonOf(row: Row): string {
  const fields = Object.entries(row).map(([name, { python }]) => `${name}=${python}`);
  return `Row(${fields.join(', ')})`;
}
