/** `flotilla sql test`: runs test cases for SQL statements. */

import { Console } from 'node:console';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { throwIfAborted } from '../../base/abort.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { printable, quoted } from '../../base/format-value.ts';
import { objectOf } from '../../base/json/text.ts';
import { printJson } from '../../base/json/tree.ts';
import { nodeCryptography } from '../../platform/cryptography.ts';
import { nodeEnvironment } from '../../platform/environment.ts';
import { type Case, readCases } from '../../sql/cases/case-file.ts';
import { type CaseOptions, type CaseResult, runCase } from '../../sql/cases/run-case.ts';
import { jsonOf } from '../../sql/cases/verdict.ts';
import { loadFunctions } from '../../worker/sql/functions.ts';
import { Exit, explainJson, Failure } from '../failures.ts';
import { fileName, readTextInput } from '../io.ts';
import { coloursOf } from '../output/colours.ts';
import { count, integerText } from '../output/format.ts';
import { printableJson } from '../output/terminal-text.ts';
import type { Session } from '../session.ts';

export interface TestOptions {
  /** Runs only the cases whose names contain this text. */
  readonly only?: string;
  readonly functions?: readonly string[];
}

export async function testSql(session: Session, files: readonly string[], options: TestOptions): Promise<void> {
  // Send console output to stderr, so that what a user's function logs does not mix with the results.
  const usual = globalThis.console;
  globalThis.console = new Console(session.streams.stderr);
  try {
    await runFiles(session, files, options);
  } finally {
    globalThis.console = usual;
  }
}

async function runFiles(session: Session, files: readonly string[], { only = '', functions = [] }: TestOptions): Promise<void> {
  const host = { ...nodeEnvironment, md5: (bytes: Uint8Array) => nodeCryptography.hash('md5', bytes) };
  const options = { functions: loadFunctions(functions), host, signal: session.signal };
  const tally = { passed: 0, failed: 0, unread: 0 };
  for (const file of files) {
    const all = await loadCases(session, file);
    if (all === undefined) tally.unread++;
    const cases = (all ?? []).filter(({ name }) => name.toLowerCase().includes(only.toLowerCase()));
    if (!session.json && files.length > 1 && cases.length > 0) await session.out.line(printable(fileName(file)));
    for (const test of cases) {
      // Yield to the event loop. A test case never waits, so only here can Ctrl-C or a closed pipe be noticed.
      await nextTurn();
      throwIfAborted(session.signal);
      const result = await runTestCase(test, options);
      tally[result.passed ? 'passed' : 'failed']++;
      await session.out.line(session.json ? jsonLine(test, result) : report(test, result, session.colour));
    }
  }
  const { passed, failed, unread } = tally;
  if (passed + failed + unread === 0) throw new Failure(`No case has ${quoted(only)} in its name. Check --only.`);
  if (failed + unread > 0) session.exitCode = Exit.failed;
  if (session.json || passed + failed === 0) return;
  const skipped = unread === 0 ? '' : ` ${count(unread, 'file')} could not be read.`;
  await session.out.line(`\n${count(passed, 'case')} passed, ${integerText(failed)} failed.${skipped}`);
}

/** Reads a file's test cases. If the file is invalid, it prints the reason and returns undefined. */
async function loadCases(session: Session, file: string): Promise<Case[] | undefined> {
  try {
    return readCases(await readTextInput(session.streams, file));
  } catch (cause) {
    // A Failure names the file already.
    const message = printable(cause instanceof Failure ? cause.message : `${fileName(file)}: ${messageOf(cause)}`);
    session.note(session.json ? printableJson(explainJson(new FlotillaError('INVALID_REQUEST', message))) : `flotilla: ${message}`);
    return undefined;
  }
}

async function runTestCase(test: Case, options: CaseOptions): Promise<CaseResult> {
  try {
    return await runCase(test, options);
  } catch (thrown) {
    const details = (thrown instanceof Error && thrown.stack) || messageOf(thrown);
    const error = `This is a bug in Flotilla. Please report it with the case.\n${details}`;
    return { passed: false, error, outputs: [], differences: [] };
  }
}

function jsonLine({ name }: Case, { passed, error, outputs }: CaseResult): string {
  const members = {
    name: JSON.stringify(name),
    passed: String(passed),
    error: JSON.stringify(error),
    outputs: printJson(outputs.map(jsonOf)),
  };
  return printableJson(objectOf(members));
}

function report({ name }: Case, { passed, error, differences }: CaseResult, colour: boolean): string {
  const { green, red } = coloursOf(colour);
  if (passed) return `${green('ok')}    ${printable(name)}`;
  // Show the error instead of the differences if there is one, because an error explains why output records are missing.
  const reason = error ?? (differences.join('\n') || 'The case expects an error, but there was none.');
  return [`${red('FAIL')}  ${printable(name)}`, ...reason.split('\n').map((line) => `      ${printable(line)}`)].join('\n');
}
