/**
 * A stored query keeps the rules that it was planned with, because its state depends on them. This finds the rules that can give it wrong
 * results, and writes the statements that compute its result again.
 */
import { MAX_INCIDENT_CHARS, type RebuildAdvice } from '../../contracts/incidents.ts';
import type { PersistentQuery } from '../catalog/catalog.ts';
import { hasExactForm } from '../functions/aggregates/declare.ts';
import { hasClockBeforeTotals } from '../ksql/plan/clock.ts';
import { dialectOfPlan, kindOf, type Plan, type Step, sourcesOf, stepsOf } from '../ksql/plan/steps.ts';
import { timeFlawsOf } from '../ksql/plan/time-flaws.ts';
import { tokensOf } from '../syntax/lexer.ts';
import { nameText } from '../syntax/names.ts';
import type { InputFlaw } from './input-flaws.ts';
import { DIALECT, namedDialect, OFFSET_RESET, type Settings } from './settings.ts';

/** The first version of plans that read a declared stream from its beginning. */
const READS_EXISTING_VERSION = 5;
/** A view gets advice only if it could not replace itself. */
const VIEW_STEPS = 'Run its statement again as CREATE OR REPLACE MATERIALIZED VIEW, and add WITH (FORCE = TRUE) if history is lacking.';
/** What to check in a statement with such a flaw, which may now be refused. */
const INPUT_EDITS: Partial<Record<InputFlaw['kind'], string>> = {
  comparison: 'Put EXPLAIN before it, and add COLLATE where that asks for it.',
  events: 'Put EXPLAIN before it, and write it as CREATE MATERIALIZED VIEW, with another KAFKA_TOPIC, if that refuses it.',
};

/** Returns undefined if the query's rules are right, or are those that its author asked for. */
export function rebuildAdviceOf(query: PersistentQuery, inputFlaws: readonly InputFlaw[] = []): RebuildAdvice | undefined {
  const flaws = [...flawsOf(query), ...inputFlaws.map(({ text }) => text)];
  if (flaws.length === 0) return undefined;
  const cause = flaws.join(' ').slice(0, MAX_INCIDENT_CHARS);
  if (query.plan.view !== undefined) return { cause, steps: VIEW_STEPS, script: undefined };
  const end = endingOf(query);
  const edit = neededEditOf(query) || (inputFlaws.flatMap(({ kind }) => INPUT_EDITS[kind] ?? [])[0] ?? '');
  const steps = [`Copy its statement from EXPLAIN ${nameText(query.id)}.`, edit, `Run ${end} and then that statement.`, noteOn(query)];
  const script = [end, ...settingStatementsOf(query.plan.settings), inOneLine(query.statement)].join(' ');
  // Health shows one line of limited length, and a part of a script must not be run.
  const fits = script.length <= MAX_INCIDENT_CHARS && !/\p{Cc}/u.test(script);
  const isComplete = edit === '' && !query.isInsert;
  return { cause, steps: steps.filter(Boolean).join(' '), script: fits && isComplete ? script : undefined };
}

function flawsOf({ plan, statement }: PersistentQuery): string[] {
  if (plan.view !== undefined) return [];
  const isChosen = namedDialect(plan.settings) === 'ksqldb';
  const flaws: string[] = [];
  if (dialectOfPlan(plan) === 'ksqldb' && !isChosen)
    flaws.push("It follows ksqlDB's rules without being asked: integers wrap, and null groups and bad records are left out.");
  if (!isChosen && startedAtEnd(plan)) flaws.push('It has left out the records that were older than itself.');
  if (stepsOf(plan.root).some(hasRoundedSums)) flaws.push('Its sums keep rounding errors from rows that have changed since.');
  if (!isChosen && hasClockBeforeTotals(plan.root)) flaws.push('Rows do not leave its totals as they age.');
  return isChosen ? flaws : [...flaws, ...timeFlawsOf(plan, statement)];
}

/** Whether the plan skipped the records of a declared stream by default. Its release marked the results that it read in full. */
function startedAtEnd({ version, settings, root }: Plan): boolean {
  if (version >= READS_EXISTING_VERSION || settings[OFFSET_RESET] !== undefined) return false;
  return sourcesOf(root).some((source) => source.kind === 'STREAM' && source.statement !== '' && !('dialect' in source));
}

function hasRoundedSums(step: Step): boolean {
  return step.kind === 'aggregate' && !step.isExact && kindOf(step.input) === 'TABLE' && step.calls.some(hasExactForm);
}

/** Returns the statement that ends the query. A new query corrects the rows in a table's topic, but cannot take back a stream's records. */
function endingOf({ id, target, isInsert, plan }: PersistentQuery): string {
  if (isInsert) return `TERMINATE ${nameText(id)};`;
  return plan.sink?.kind === 'STREAM' ? `DROP STREAM ${nameText(target)} DELETE TOPIC;` : `DROP TABLE ${nameText(target)};`;
}

/** Says what to change in a statement that would now be refused. Returns an empty text for any other. */
function neededEditOf({ plan, statement }: PersistentQuery): string {
  if (namedDialect(plan.settings) === 'ksqldb') return '';
  if (hasClockBeforeTotals(plan.root)) return 'Write it as CREATE MATERIALIZED VIEW, with another KAFKA_TOPIC.';
  const isFinal = stepsOf(plan.root).some((step) => step.kind === 'aggregate' && step.window?.isFinal);
  const hasGrace = tokensOf(statement).some(({ kind, value }) => kind === 'word' && value === 'GRACE');
  return isFinal && !hasGrace ? 'Add a GRACE PERIOD to its WINDOW.' : '';
}

function noteOn({ target, isInsert }: PersistentQuery): string {
  const name = nameText(target);
  if (!isInsert) return `If queries read ${name}, drop them first and create them again afterwards.`;
  return `It then writes all its results a second time, so create ${name} anew in between, after DROP STREAM ${name} DELETE TOPIC.`;
}

/** Returns the statements that restore a query's settings, except that the new query reads all records. */
function settingStatementsOf(stored: Settings): string[] {
  const { [OFFSET_RESET]: _start, [DIALECT]: _dialect, ...kept } = stored;
  const settings = namedDialect(stored) === 'ksqldb' ? { ...kept, [DIALECT]: 'ksqldb', [OFFSET_RESET]: 'earliest' } : kept;
  return Object.entries(settings).map(([name, value]) => `SET '${name}' = '${value.replaceAll("'", "''")}';`);
}

/** Returns a statement without its comments, and with one space wherever it had any white space. */
function inOneLine(statement: string): string {
  const tokens = tokensOf(statement).filter(({ kind }) => kind !== 'comment');
  return tokens.map(({ text, start }, at) => (at === 0 || tokens[at - 1]?.end === start ? text : ` ${text}`)).join('');
}
