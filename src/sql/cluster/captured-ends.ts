/** Tells a column that was added to a captured table from one that was dropped. Either way, some events lack it. */
import { resolveRanges } from '../../admin/scans.ts';
import type { Client } from '../../client/index.ts';
import { type Step, sourcesOf } from '../ksql/plan/steps.ts';
import type { StatementContext } from '../statements/context.ts';

/** The end offsets of a query's captured topics, at a time when their tables had all the columns that the query reads. */
export class CapturedEnds {
  readonly #ends = new Map<string, readonly number[]>();

  static async fetch(client: Client, root: Step, { topics, signal }: StatementContext): Promise<CapturedEnds> {
    const fetched = new CapturedEnds();
    for (const { topic, capture } of sourcesOf(root)) {
      if (!capture?.hasSchema || fetched.#ends.has(topic)) continue;
      const { partitions = 0 } = (await topics.describe(topic)) ?? {};
      const ranges = await resolveRanges(client, topic, partitions, {}, signal);
      const ends = ranges.map(({ to }) => to);
      fetched.#ends.set(topic, ends);
    }
    return fetched;
  }

  /** Whether the event lies before the ends, so that a column which it lacks was added later. */
  isOld(topic: string, partition: number, offset: number): boolean {
    return offset < (this.#ends.get(topic)?.[partition] ?? 0);
  }
}
