/** Runs the editor's statements one by one, and keeps their outcomes, the settings and the variables for as long as the page is open. */
import {
  DETAILS_PROPERTY,
  type Entity,
  type QueryHeader,
  type QuerySummary,
  type SqlFailure,
  TOMBSTONES_PROPERTY,
} from '../../contracts/sql-http.ts';
import { type Place, SqlError } from '../../sql/errors.ts';
import { parseStatement } from '../../sql/syntax/parser.ts';
import type { Statement } from '../../sql/syntax/tree.ts';
import { ApiError, asError } from '../frame/api.ts';
import { reload } from '../frame/load.ts';
import { Store } from '../frame/store.ts';
import { execute, queryLines } from './calls.ts';
import { Rows } from './rows.ts';

const OFFSET_RESET = 'auto.offset.reset';
const MAX_OUTCOMES = 20;
const MAX_TITLE_CHARS = 200;
const REDRAW_MS = 150;

/** The state and the result of one statement. */
export interface Outcome {
  readonly id: number;
  /** The first characters of the statement's text, shown as its heading. */
  title: string;
  state: 'running' | 'done' | 'stopped' | 'failed';
  elapsedMs?: number;
  rows?: Rows;
  summary?: QuerySummary;
  warnings?: QuerySummary['warnings'];
  entities?: readonly Entity[];
  error?: Error;
  /** Where the error is in the script. */
  place?: Place;
}

/** Runs one script at a time. A new run stops the previous one, and a run stops at its first error. Each change increments `version`. */
export class Runner {
  /** A counter that is incremented when the runner's other fields change, so that components know when to redraw. */
  readonly version = new Store(0);
  readonly settings = new Map<string, string>();
  /** The variables of DEFINE, by their names in upper case. */
  readonly variables = new Map<string, string>();
  /** The outcomes of the latest run, the newest first. */
  outcomes: readonly Outcome[] = [];
  /** How many statements the latest run has, and how many of them it has begun. */
  progress = { begun: 0, total: 0 };
  #running: AbortController | undefined;
  #count = 0;
  #commandSequenceNumber: number | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  set(given: string, value: string | undefined): void {
    // Accept the offset reset setting with any prefix, as ksqlDB's scripts write it.
    const name = given.endsWith(OFFSET_RESET) ? OFFSET_RESET : given;
    if (value === undefined) this.settings.delete(name);
    else this.settings.set(name, value);
    this.#redraw();
  }

  stop(): void {
    this.#running?.abort();
  }

  /** Stops the previous run, and runs these statements. It stops at the first that fails, and resolves with the position of that error. */
  async run(script: string, places: readonly Place[]): Promise<Place | undefined> {
    this.stop();
    const running = new AbortController();
    this.#running = running;
    this.outcomes = [];
    this.progress = { begun: 0, total: places.length };
    let last: Outcome | undefined;
    for (const place of places) {
      if (running.signal.aborted || last?.state === 'failed') break;
      last = { id: ++this.#count, title: titleOf(script, place), state: 'running' };
      this.outcomes = [last, ...this.outcomes.slice(0, MAX_OUTCOMES - 1)];
      this.progress.begun++;
      this.#redraw();
      await this.#runOne(script, place, last, running.signal);
    }
    if (this.#running === running) this.#running = undefined;
    this.#redraw();
    if (this.outcomes.some(({ entities }) => entities !== undefined)) reload();
    return last?.place;
  }

  async #runOne(script: string, place: Place, outcome: Outcome, signal: AbortSignal): Promise<void> {
    const startedMs = performance.now();
    try {
      const statement = parseStatement(script, { place, variables: this.variables });
      if (statement.kind === 'createConnector') outcome.title = titleOf(script, { ...place, end: statement.target.end });
      // Send the text as it was typed, so that the worker's error positions match it. Only a missing semicolon is added.
      const sql = script.slice(place.start, place.end).replace(/;?$/, ';');
      if (statement.kind === 'query' || statement.kind === 'print') await this.#query(sql, statement.kind, outcome, signal);
      else outcome.entities = await this.#execute(sql, statement, signal);
      outcome.state = 'done';
    } catch (thrown) {
      outcome.state = signal.aborted ? 'stopped' : 'failed';
      if (!signal.aborted) Object.assign(outcome, failureOf(asError(thrown), script, place));
    }
    outcome.elapsedMs = performance.now() - startedMs;
  }

  get #carried() {
    return { sessionVariables: Object.fromEntries(this.variables), commandSequenceNumber: this.#commandSequenceNumber };
  }

  /** Executes a statement that returns no rows. SET and DEFINE are sent to the worker too, because it validates them. */
  async #execute(ksql: string, statement: Statement, signal: AbortSignal): Promise<Entity[]> {
    const entities = await execute({ ksql, streamsProperties: Object.fromEntries(this.settings), ...this.#carried }, signal);
    for (const entity of entities)
      if (entity['@type'] === 'currentStatus' && entity.commandSequenceNumber >= 0)
        this.#commandSequenceNumber = entity.commandSequenceNumber;
    if (statement.kind === 'set') this.set(statement.name, statement.value);
    else if (statement.kind === 'unset') this.set(statement.name, undefined);
    else if (statement.kind === 'define') this.variables.set(statement.name.toUpperCase(), statement.value);
    else if (statement.kind === 'undefine') this.variables.delete(statement.name.toUpperCase());
    return entities;
  }

  async #query(sql: string, kind: 'query' | 'print', outcome: Outcome, signal: AbortSignal): Promise<void> {
    const properties = { ...Object.fromEntries(this.settings), [TOMBSTONES_PROPERTY]: true, [DETAILS_PROPERTY]: true };
    for await (const lines of queryLines({ sql, properties, ...this.#carried }, signal)) {
      if (kind === 'print') readPrinted(lines, outcome);
      else readLines(lines, outcome);
      if (outcome.rows?.kind === 'pull' && outcome.rows.isCut) return;
      this.#timer ??= setTimeout(() => this.#redraw(), REDRAW_MS);
    }
  }

  #redraw(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.version.set(this.version.value + 1);
  }
}

function titleOf(script: string, { start, end }: Place): string {
  return script.slice(start, Math.min(end, start + MAX_TITLE_CHARS)).replaceAll(/\s+/g, ' ') + (end - start > MAX_TITLE_CHARS ? '…' : '');
}

const isRow = (line: string) => line.startsWith('[') || line.startsWith('{"tombstone"');
const errorOf = (failure: SqlFailure) => new ApiError(Math.floor(failure.error_code / 100), failure.code, failure.message, { ...failure });

function readLines(lines: readonly string[], outcome: Outcome): void {
  let failure: SqlFailure | undefined;
  for (const line of lines.filter((each) => !isRow(each))) {
    const other: QueryHeader | QuerySummary | SqlFailure = JSON.parse(line);
    if ('columnNames' in other) outcome.rows = new Rows(other);
    else if ('failedRows' in other) outcome.summary = other;
    else failure = other;
    if (!('error_code' in other)) outcome.warnings = other.warnings;
  }
  outcome.rows?.add(lines.filter(isRow));
  if (failure !== undefined) throw errorOf(failure);
}

/** Adds the lines of a PRINT as rows of one column, and throws if one of them reports an error. */
function readPrinted(lines: readonly string[], outcome: Outcome): void {
  const failure = lines.find((line) => line.startsWith('{"@type"'));
  outcome.rows ??= new Rows({ columnNames: ['Record'], columnTypes: ['STRING'], isPush: true });
  outcome.rows.add(lines.filter((line) => line !== failure).map((line) => JSON.stringify([line])));
  if (failure !== undefined) throw errorOf(JSON.parse(failure));
}

/**
 * Locates an error in the script. A worker counts positions from the start of the statement, so they are shifted to count from the start of
 * the script.
 */
function failureOf(error: Error, script: string, statement: Place): Pick<Outcome, 'error' | 'place'> {
  const told = error instanceof ApiError ? (error.body['place'] as Place | undefined) : undefined;
  const moved = told && { start: statement.start + told.start, end: Math.min(statement.end, statement.start + told.end) };
  const place = error instanceof SqlError ? error.place : moved;
  if (place === undefined) return { error };
  const message = error.message.replace(/^line \d+:\d+: ([\s\S]*)\n.*\n +\^+$/, '$1');
  return { error: new Error(`Line ${script.slice(0, place.start).split('\n').length}: ${message}`), place };
}
