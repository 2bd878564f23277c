/** Runs scripts one statement at a time, and keeps the settings and variables between them. */
import { FlotillaError } from '../../base/errors.ts';
import { printable } from '../../base/format-value.ts';
import { explained, type Place, SqlError } from '../../sql/errors.ts';
import type { Session as SqlSession } from '../../sql/statements/session.ts';
import { PSQL_ADVICE } from '../../sql/syntax/syntax-errors.ts';
import { pathOf } from '../access/profiles.ts';
import { SQL_FORMATS } from '../arguments/sql-values.ts';
import { AdvisedError, Failure } from '../failures.ts';
import { fileText, type Streams } from '../io.ts';
import { Refusal, type SqlApi } from './api.ts';
import type { Display } from './display.ts';
import { printableLines, showEntity } from './entities.ts';
import { showQuery } from './query.ts';
import { COMMANDS, type Script, type ScriptStep, splitSteps } from './script.ts';
import { holdsSecret } from './secrets.ts';

/** What `help` prints. */
const HELP = `A statement ends with a semicolon, and may have several lines.

  SHOW TOPICS;  SHOW STREAMS;  SHOW TABLES;  SHOW QUERIES;  SHOW FUNCTIONS;
  DESCRIBE orders;                       Shows the columns
  SELECT * FROM orders LIMIT 5;          Reads what is there, and ends
  SELECT * FROM orders EMIT CHANGES;     Reads all records, and new ones until Ctrl-C
  SET 'auto.offset.reset' = 'latest';    Makes EMIT CHANGES read only new ones
  CREATE TABLE spent AS                  Keeps a result up to date
    SELECT customer, SUM(total) AS total FROM orders GROUP BY customer;

Commands need no semicolon.

  output table|json|csv    Chooses how results are printed
  RUN SCRIPT 'file'        Runs the statements of a file
  SPOOL 'file'             Adds statements and results to a file, until SPOOL OFF
  clear                    Clears the screen
  exit, quit, Ctrl-D       Leaves the shell

Tab completes a word. Up and Down recall statements.
Ctrl-C ends the running query, or clears the input.`;

export const PROMPT = 'sql> ';
const MAX_NESTED_SCRIPTS = 10;
const QUERIES = new Set(['SELECT', 'WITH', 'VALUES', '(', 'PRINT']);
const WITHOUT_DEADLINE = new Set(['ASSERT', 'DELETE']);
const OF_THE_SESSION = new Set(['SET', 'UNSET', 'DEFINE', 'UNDEFINE']);

/** An error whose message already names the script and the position in it. */
class PlacedError extends AdvisedError {}

/**
 * Runs statements and shell commands for one session. It sends the session's settings and variables with each request, and also the latest
 * command number, so that each statement sees the effects of the earlier ones.
 */
export class Runner {
  /** True once `exit` has run. No further statement runs after that. */
  hasExited = false;
  readonly #api: SqlApi;
  readonly #display: Display;
  readonly #session: SqlSession;
  readonly #env: Streams['env'];
  #commandSequenceNumber: number | undefined;

  constructor(api: SqlApi, display: Display, session: SqlSession, env: Streams['env']) {
    this.#api = api;
    this.#display = display;
    this.#session = session;
    this.#env = env;
  }

  /** Runs a script until its first error. @throws FlotillaError with a printable message; ABORTED if the signal leaves work undone */
  async run(script: Script, signal: AbortSignal, depth = 0): Promise<void> {
    for (const step of splitSteps(script.text)) {
      if (this.hasExited) return;
      this.#display.endResult();
      const text = script.text.slice(step.start, step.end);
      try {
        if (signal.aborted) throw new FlotillaError('ABORTED', 'Stopped before this statement.');
        if (this.#display.isSpooling)
          this.#display.record(PROMPT + (holdsSecret(text) ? '-- A statement with a secret' : printableLines(text)));
        if (COMMANDS.has(step.firstWord)) await this.#command(step.firstWord, text, signal, depth);
        else if (OF_THE_SESSION.has(step.firstWord)) this.#session.apply(this.#session.parse(text));
        else if (QUERIES.has(step.firstWord)) await this.#query(text, step.firstWord === 'PRINT', signal);
        else await this.#execute(text, !WITHOUT_DEADLINE.has(step.firstWord), signal);
      } catch (error) {
        throw withScriptPosition(error, script, step);
      }
    }
  }

  get #carried() {
    return { sessionVariables: Object.fromEntries(this.#session.variables), commandSequenceNumber: this.#commandSequenceNumber };
  }

  #query(sql: string, isPrint: boolean, signal: AbortSignal): Promise<void> {
    const { settings } = this.#session;
    const events = this.#api.query({ sql, properties: settings, ...this.#carried }, isPrint, signal);
    const skipsRecords = isPrint && !/\bFROM\s+BEGINNING\b/i.test(sql);
    const advice = skipsRecords ? 'To read from the beginning, put FROM BEGINNING after the topic.' : '';
    return showQuery(events, this.#display, advice, signal);
  }

  async #execute(ksql: string, hasDeadline: boolean, signal: AbortSignal): Promise<void> {
    const request = { ksql, streamsProperties: this.#session.settings, ...this.#carried };
    const entities = await this.#api.execute(request, signal, hasDeadline).catch((error) => {
      throw signal.aborted ? new FlotillaError('ABORTED', 'The statement was interrupted, but may have taken effect.') : error;
    });
    for (const entity of entities) {
      if (entity['@type'] === 'currentStatus' && entity.commandSequenceNumber >= 0)
        this.#commandSequenceNumber = entity.commandSequenceNumber;
      await showEntity(entity, this.#display);
    }
  }

  async #command(word: string, text: string, signal: AbortSignal, depth: number): Promise<void> {
    const display = this.#display;
    const rest = text.slice(word.length).trim();
    if (word === '\\') throw new SqlError(rest === 'q' ? 'Write exit to leave.' : PSQL_ADVICE);
    if (word === 'RUN') {
      const name = this.#fileOf(/^SCRIPT\b(.*)$/is.exec(rest)?.[1] ?? '', "RUN SCRIPT 'file'");
      if (depth === MAX_NESTED_SCRIPTS) throw new SqlError(`RUN SCRIPT is nested more than ${depth} deep. Does a script run itself?`);
      await this.run({ name, text: await fileText(name) }, signal, depth + 1);
    } else if (word === 'SPOOL') {
      if (rest.toUpperCase() === 'OFF') display.stopSpool();
      else display.startSpool(this.#fileOf(rest, "SPOOL 'file' or SPOOL OFF"));
    } else if (word === 'OUTPUT') {
      const format = SQL_FORMATS.find((each) => each === rest.toLowerCase().replace('tabular', 'table'));
      if (format !== undefined) display.format = format;
      else if (rest === '') display.note(`The output is ${display.format}.`);
      else throw new SqlError('Write output table, output json or output csv.');
    } else if (word === 'HELP') display.note(HELP);
    else if (rest !== '') throw new SqlError(`Write ${word.toLowerCase()} alone.`);
    else if (word === 'CLEAR') display.draw('\x1b[H\x1b[2J');
    else this.hasExited = true;
  }

  #fileOf(given: string, usage: string): string {
    const [, quotedName, bareName] = /^\s*(?:'((?:[^']|'')+)'|([^\s'"]+))$/.exec(given) ?? [];
    const name = quotedName?.replaceAll("''", "'") ?? bareName;
    if (name === undefined) throw new SqlError(`Write ${usage}.`);
    return name.startsWith('~') ? pathOf(name, '.', this.#env) : name;
  }
}

/** Returns the error with the script's name, the line, and the marked position added to its message. */
function withScriptPosition(error: unknown, { name, text }: Script, step: ScriptStep): unknown {
  const isExpected = error instanceof FlotillaError || error instanceof Failure || (error instanceof Error && 'syscall' in error);
  if (!isExpected || error instanceof PlacedError) return error;
  const inStep = error instanceof SqlError || error instanceof Refusal ? error.place : undefined;
  const place: Place = { start: step.start + (inStep?.start ?? 0), end: step.start + (inStep?.end ?? 0) };
  const lines = explained(new SqlError(error.message, place), text).split('\n');
  const lineEnd = text.indexOf('\n', step.end);
  // Leave the quoted source line out of the message if it holds a secret. Whole lines are checked, not only the failed statement, because
  // the quoted line may hold other statements too.
  const shown = text.slice(text.lastIndexOf('\n', step.start) + 1, lineEnd < 0 ? undefined : lineEnd);
  const whole = (inStep === undefined || holdsSecret(shown) ? lines.slice(0, -2) : lines).join('\n');
  const message = name === undefined && inStep === undefined ? error.message : whole;
  const code = error instanceof FlotillaError ? error.code : 'INVALID_REQUEST';
  return new PlacedError(code, (name === undefined ? '' : `${printable(name)}, `) + printableLines(message), { cause: error });
}
