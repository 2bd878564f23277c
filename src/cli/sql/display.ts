/** Writes the SQL shell's results and notes to the standard streams, and copies them to the file that the SPOOL command has opened. */

import { closeSync, openSync, writeFileSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';
import { sentenceOf } from '../../base/errors.ts';
import { printable } from '../../base/format-value.ts';
import { PRIVATE_FILE } from '../../platform/disk/private.ts';
import type { SqlFormat } from '../arguments/sql-values.ts';
import { Exit, Failure } from '../failures.ts';
import { type Colours, coloursOf } from '../output/colours.ts';
import { printableJson } from '../output/terminal-text.ts';
import type { Session } from '../session.ts';

/**
 * Writes the shell's output. It tracks whether the next result needs an empty line before it, and copies results and notes to a file while
 * SPOOL is on. If that file cannot be written, spooling ends and the exit code shows the failure.
 */
export class Display implements Disposable {
  format: SqlFormat;
  readonly colours: Colours;
  readonly #session: Session;
  #spool: number | undefined;
  #resultLines = 0;
  #needsGap = false;

  constructor(session: Session, format: SqlFormat) {
    this.format = format;
    this.colours = coloursOf(session.colour);
    this.#session = session;
  }

  /** The terminal's size, or undefined if results do not go to a terminal. */
  get size(): { readonly columns: number; readonly rows: number } | undefined {
    const { isTTY, columns, rows } = this.#session.streams.stdout as { isTTY?: boolean; columns?: number; rows?: number };
    // A container's terminal has size 0 until a size is set.
    return isTTY === true ? { columns: columns || 80, rows: rows || 24 } : undefined;
  }

  get isSpooling(): boolean {
    return this.#spool !== undefined;
  }

  get canRedraw(): boolean {
    return this.size !== undefined && this.#session.streams.env['TERM'] !== 'dumb';
  }

  /** Writes lines of a result, which must have no control characters. Await it to limit buffering. */
  async lines(lines: readonly string[]): Promise<void> {
    if (lines.length === 0) return;
    const text = (this.#needsGap && this.format === 'table' ? '\n' : '') + lines.join('\n');
    this.#needsGap = false;
    this.#resultLines = this.#resultLines + lines.length;
    this.record(text);
    await (this.format === 'table' ? this.#session.out.line(text) : this.#session.out.data(text));
  }

  /**
   * Marks the end of a result. If the result had several lines, an empty line is printed before the next result, unless a prompt comes
   * between them.
   */
  endResult({ hasPrompt = false } = {}): void {
    this.#needsGap = !hasPrompt && (this.#needsGap || this.#resultLines > 1);
    this.#resultLines = 0;
  }

  /** Writes a message that is not a result. It must have no control characters. */
  note(text: string): void {
    this.record(text);
    this.#session.note(this.#session.json ? printableJson(JSON.stringify({ note: text })) : text);
  }

  /** Writes control sequences or text to the terminal only, if it supports redrawing. */
  draw(text: string): void {
    if (this.canRedraw) this.#session.streams.stdout.write(text);
  }

  /** Writes to the file of SPOOL only, if one is open. */
  record(text: string): void {
    if (this.#spool === undefined) return;
    try {
      writeFileSync(this.#spool, `${stripVTControlCharacters(text)}\n`);
    } catch (error) {
      this.stopSpool();
      this.#session.exitCode = Exit.failed;
      this.note(`SPOOL has ended, because its file cannot be written: ${sentenceOf(error)}`);
    }
  }

  startSpool(file: string): void {
    this.stopSpool();
    try {
      this.#spool = openSync(file, 'a', PRIVATE_FILE);
    } catch (error) {
      throw new Failure(`SPOOL cannot write its file: ${printable(sentenceOf(error))}`);
    }
  }

  stopSpool(): void {
    if (this.#spool !== undefined) closeSync(this.#spool);
    this.#spool = undefined;
  }

  [Symbol.dispose](): void {
    this.stopSpool();
  }
}
