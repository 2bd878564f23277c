/**
 * Stores what health reports should show about a persistent query: what it notices in topics whose columns were inferred, such as new
 * fields, and whether it should be rebuilt.
 */
import { type IncidentEntry, incidentKey } from '../../contracts/incidents.ts';
import type { PersistentQuery } from '../catalog/catalog.ts';
import { FieldNotes } from '../guess/notes.ts';
import type { InputFlaw } from '../statements/input-flaws.ts';
import { rebuildAdviceOf } from '../statements/rebuild.ts';
import type { EngineContext } from './options.ts';

/** Writes one query's `notes` to the incident log. The notes only grow, so their count shows whether there is something new. */
export class QueryReports {
  readonly notes = new FieldNotes();
  readonly #site: EngineContext;
  readonly #query: PersistentQuery;
  #written = 0;

  constructor(site: EngineContext, query: PersistentQuery) {
    this.#site = site;
    this.#query = query;
  }

  /** Writes the notes if they have grown. It never rejects: after a failed write, the next call tries again. */
  async flush(flaws: readonly InputFlaw[]): Promise<void> {
    const { application, revision } = this.#query;
    const { seen, omitted, hasTruncatedTime } = this.notes;
    const rebuild = rebuildAdviceOf(this.#query, flaws);
    const count = seen.length + omitted.length + Number(hasTruncatedTime) + Number(rebuild !== undefined);
    if (count === this.#written) return;
    const edits = new Map<string, IncidentEntry>();
    for (const seenField of seen) edits.set(incidentKey(application, 'seenField', `${seenField.topic}/${seenField.path}`), { seenField });
    for (const [at, omittedField] of omitted.entries())
      edits.set(incidentKey(application, 'omittedField', String(at)), { omittedField, revision });
    if (hasTruncatedTime) edits.set(incidentKey(application, 'hasTruncatedTime'), { hasTruncatedTime, revision });
    if (rebuild !== undefined) edits.set(incidentKey(application, 'rebuild'), { rebuild, revision });
    if (await this.#site.incidents.write(edits)) this.#written = count;
  }
}
