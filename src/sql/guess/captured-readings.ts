/**
 * Chooses for each captured topic in FROM whether a query reads its change events, or the rows of its table.
 *
 * A query reads rows, except where it names a field that only the events have. A query whose result must be a stream reads events,
 * except in a table that it looks up.
 */
import { reachable } from '../../base/reachable.ts';
import type { QueryWarning } from '../../contracts/sql-http.ts';
import { columnsIn, type Source, type SourceColumn } from '../catalog/source.ts';
import { SqlError, suggestion, UnknownName } from '../errors.ts';
import type { ColumnReference, Expression, FromItemOf, Query } from '../syntax/tree.ts';
import { childrenOf, expressionsOf, queriesIn } from '../syntax/walk.ts';
import { GUESSED_JSON } from '../types.ts';
import { type CapturedTable, hasColumn, missingKeyError } from './captured-table.ts';
import type { GuessedTopic } from './topic.ts';

/** One use of a captured topic in FROM. A query that joins a topic with itself has two. */
interface TopicUse {
  readonly topic: GuessedTopic;
  readonly table: CapturedTable;
  /** False if the use stands for the events even where the query names none of their fields. */
  readonly prefersRows: boolean;
  /** The field of the events that the query names here, if it does. */
  eventField: string | undefined;
  /** A column that the rows are given for one attempt at planning, to find out whether a name refers to this use. */
  trialColumn: SourceColumn | undefined;
}

/** The readings of one query's captured topics. They change while the query is planned, and only from an attempt that has failed. */
export class CapturedReadings {
  readonly #query: Query;
  /** By the item's position in the text, and its topic. */
  readonly #uses = new Map<string, TopicUse>();
  readonly #prefersRows: boolean;

  constructor(query: Query, prefersRows: boolean) {
    this.#query = query;
    this.#prefersRows = prefersRows;
  }

  /** Returns the source that an item of FROM stands for at present. */
  sourceOf(item: FromItemOf<'source'>, topic: GuessedTopic): Source {
    const use = topic.captured && this.#useOf(item, topic, topic.captured);
    if (use === undefined || !this.#readsRows(use)) return topic.source(item.name);
    const { source } = use.table;
    return { ...source, name: item.name, columns: use.trialColumn === undefined ? source.columns : [...source.columns, use.trialColumn] };
  }

  /** Whether the query reads only rows from this topic, so that its records need not be searched for the fields of a stream. */
  readsOnlyRows(topic: GuessedTopic): boolean {
    const uses = [...this.#uses.values()].filter((use) => use.topic === topic);
    return uses.length > 0 && uses.every((use) => this.#readsRows(use));
  }

  /** Changes the readings if that may fix the error of an attempt at planning, and returns whether it did. */
  revise(error: SqlError, attempt: () => unknown): boolean {
    return error instanceof UnknownName && error.struct === undefined && this.#switchToEvents(error, attempt);
  }

  /** Adds advice to the error that has ended the planning, if it is about a name that the other reading of a topic has. */
  explain(error: unknown): unknown {
    if (!(error instanceof SqlError)) return error;
    const unknown = error instanceof UnknownName ? error : error.cause;
    if (!(unknown instanceof UnknownName) || unknown.struct !== undefined) return error;
    const name = unknown.spelling;
    for (const use of this.#uses.values()) {
      if (this.#readsRows(use)) continue;
      const { table, eventField } = use;
      if (hasColumn(table, name)) {
        const reason = eventField === undefined ? 'its result is a stream' : `it names ${eventField}`;
        const advice = `The query reads the change events of ${table.source.topic}, because ${reason}. Write after.${name}.`;
        return new SqlError(`${error.message} ${advice}`, error.place);
      }
      const columns = columnsIn(table.source, 'value').map((column) => column.name);
      const meant = eventField === undefined && !error.message.includes(' Did you mean') ? suggestion(name, columns) : '';
      if (meant !== '') return new SqlError(error.message + meant, error.place);
    }
    return error;
  }

  /** Checks that the rows of the planned query's `sources` can be kept. @throws SqlError */
  checkKeys(sources: Iterable<Source>): void {
    for (const source of sources) {
      const table = this.#tableOf(source);
      if (source.capture !== undefined && table?.hasKey === false) throw missingKeyError(table, this.#query);
    }
  }

  /** Returns the warnings about the planned query's `sources`. */
  warnings(sources: Iterable<Source>): QueryWarning[] {
    const byMessage = new Map<string, QueryWarning>();
    for (const source of sources) {
      const table = this.#tableOf(source);
      const warning = source.capture && table?.typeWarning;
      if (warning !== undefined) byMessage.set(warning.message, warning);
    }
    return [...byMessage.values()];
  }

  #tableOf({ topic, statement }: Source): CapturedTable | undefined {
    return statement === '' ? [...this.#uses.values()].find((use) => use.topic.name === topic)?.table : undefined;
  }

  #readsRows({ prefersRows, eventField }: TopicUse): boolean {
    return prefersRows && eventField === undefined;
  }

  #useOf(item: FromItemOf<'source'>, topic: GuessedTopic, table: CapturedTable): TopicUse {
    const id = `${item.start} ${topic.name}`;
    const use = this.#uses.get(id) ?? {
      topic,
      table,
      prefersRows: this.#prefersRows || isLookedUp(this.#query, item),
      eventField: findOwnEventField(this.#query, item, table),
      trialColumn: undefined,
    };
    this.#uses.set(id, use);
    return use;
  }

  /**
   * Reads events from each use that an unknown name refers to. Only the planner knows which those are, so the rows of each candidate get a
   * column of that name for one attempt. Returns whether there was such a use.
   */
  #switchToEvents({ spelling, place }: UnknownName, attempt: () => unknown): boolean {
    const name = spelling.toUpperCase();
    const candidates = [...this.#uses.values()].filter((use) => this.#readsRows(use) && use.table.eventFields.has(name));
    const resolvesName = (uses: readonly TopicUse[]) => {
      for (const use of uses) use.trialColumn = { name, spelling, type: GUESSED_JSON, role: 'value' };
      const result = attempt();
      for (const use of uses) use.trialColumn = undefined;
      const isStillUnknown = result instanceof UnknownName && result.spelling === spelling && result.place?.start === place?.start;
      return !isStillUnknown;
    };
    const alone = candidates.filter((use) => resolvesName([use]));
    // USING needs the name on both sides of its join.
    const meant = alone.length === 0 && candidates.length > 1 && resolvesName(candidates) ? candidates : alone;
    for (const use of meant) use.eventField = spelling;
    return meant.length > 0;
  }
}

/** Returns whether the item is on the right side of a join without WITHIN, which a streaming query allows only for a table. */
function isLookedUp(root: Query, { start }: FromItemOf<'source'>): boolean {
  const joins = [root, ...queriesIn(root)].flatMap((query) => query.joins);
  return joins.some(({ right, within }) => within === undefined && right.start <= start && start < right.end);
}

/**
 * Returns a field of the events that is named without a source by a SELECT whose only source is `item`. In a subquery the planner would not
 * miss such a name, if the outer query has it too.
 */
function findOwnEventField(root: Query, item: FromItemOf<'source'>, { eventFields }: CapturedTable): string | undefined {
  const query = queriesIn(root).find(({ from, joins }) => from?.kind === 'source' && from.start === item.start && joins.length === 0);
  if (query === undefined || item.alias?.columns !== undefined) return undefined;
  const aliases = new Set(query.items.map((each) => each.kind === 'expression' && each.alias?.name));
  const isEventField = ({ source, name }: ColumnReference) => source === undefined && eventFields.has(name.toUpperCase());
  const reference = expressionsOf(query)
    .flatMap(referencesIn)
    .find((each) => isEventField(each) && !aliases.has(each.name));
  return reference && (reference.spelling ?? reference.name);
}

/** Returns the column references in an expression, without those in its subqueries. */
function referencesIn(root: Expression): ColumnReference[] {
  return reachable([root], childrenOf).filter((node) => node.kind === 'column');
}
