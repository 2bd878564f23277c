/** Ends a push query before an input that has changed can give it wrong rows. */
import { onAbort } from '../../base/abort.ts';
import { FlotillaError } from '../../base/errors.ts';
import type { Loader } from '../../streams/topology/node.ts';
import type { Catalog } from '../catalog/catalog.ts';
import { isResult, nounOf } from '../catalog/source.ts';
import { generationIn } from '../catalog/view-records.ts';
import type { SchemaListener } from '../execution/records.ts';
import type { Plan, SourceStep } from '../ksql/plan/steps.ts';
import { sourceStepsOf } from '../statements/definitions.ts';
import { missingColumnText } from '../statements/input-changes.ts';
import { findMisfit } from '../statements/view-rules.ts';
import type { CapturedEnds } from './captured-ends.ts';
import type { CatalogLog } from './catalog-log.ts';
import type { QuerySlot } from './open-queries.ts';

const ADVICE = 'Start the query again.';

/** Watches the results and views that a push query reads, until its slot closes. */
export class PushInputs implements SchemaListener {
  readonly #ends: CapturedEnds;
  readonly #catalogLog: CatalogLog;
  readonly #slot: QuerySlot;
  readonly #results: readonly SourceStep[];

  constructor(root: Plan['root'], ends: CapturedEnds, catalogLog: CatalogLog, slot: QuerySlot) {
    this.#ends = ends;
    this.#catalogLog = catalogLog;
    this.#slot = slot;
    this.#results = sourceStepsOf(root).filter(({ source }) => isResult(source));
    this.#check();
    if (this.#results.length > 0 && !slot.signal.aborted) onAbort(slot.signal, catalogLog.watch(this.#check));
  }

  onNewSchema(): void {}

  readonly onNewField = (): void => {};

  onMissingColumn(topic: string, partition: number, offset: number, column: string): void {
    if (!this.#ends.isOld(topic, partition, offset)) throw new FlotillaError('QUERY_FAILED', missingColumnText(topic, column));
  }

  /** Makes a view's records wait until the catalog has the version that wrote them, because they may arrive before that change does. */
  loaderOf(topic: string, load: Loader | undefined): Loader | undefined {
    const view = this.#results.find(({ source }) => source.isView && source.topic === topic)?.source;
    if (view === undefined) return load;
    return (records, signal) => {
      const known = this.#catalogLog.catalog.sources.get(view.name)?.generation ?? 0;
      if (!records.some(({ headers }) => generationIn(headers) > known)) return load?.(records, signal);
      return this.#catalogLog.sync(signal).then(() => {
        this.#check();
        return load?.(records, signal);
      });
    };
  }

  readonly #check = (): void => {
    const [problem] = this.#results.flatMap((step) => findProblem(step, this.#catalogLog.catalog) ?? []);
    if (problem !== undefined) this.#slot.close(new FlotillaError('QUERY_FAILED', problem));
  };
}

function findProblem(step: SourceStep, { sources }: Catalog): string | undefined {
  const { source } = step;
  const current = sources.get(source.name);
  const subject = `The ${nounOf(source)} ${source.name}`;
  const isSameTopic = current?.topic === source.topic && current.value.format.name === source.value.format.name;
  if (!isSameTopic || current.isView !== source.isView) return `${subject} was dropped.`;
  // A subscriber updates and deletes its rows by the key that it was told at the start.
  if (current.uniqueBy?.join() !== source.uniqueBy?.join()) return `${subject} was replaced by one with another key. ${ADVICE}`;
  const misfit = findMisfit(step, current, {});
  return misfit && `${subject} was replaced. This query ${misfit}. ${ADVICE}`;
}
