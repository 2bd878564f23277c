/** The audit log as a file of JSON lines. Each write opens the file by its name, so that a file that logrotate has moved or removed is made anew. */
import { appendFile } from 'node:fs/promises';
import type { AuditOutput, LogFields, Logger } from '../base/environment.ts';
import { FlotillaError, messageOf } from '../base/errors.ts';

/** Characters that may wait for a slow disk. Lines beyond them are lost. */
export const MAX_WAITING_CHARS = 32 * 1024 * 1024;

type Append = (text: string) => Promise<void>;

/** Makes the file, readable by its owner alone, where it is missing. Errors: INVALID_CONFIG. */
export async function openAuditFile(path: string, log: Logger): Promise<AuditOutput> {
  const append: Append = (text) => appendFile(path, text, { mode: 0o600 });
  try {
    await append('');
  } catch (error) {
    // A broker starts on a full disk too: it is the way to make room.
    if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') {
      const advice = 'Make its directory, and let the user of the broker write there.';
      throw new FlotillaError('INVALID_CONFIG', `flotilla.audit.log.file can't be written: ${messageOf(error)}. ${advice}`);
    }
  }
  return new AuditFile(append, log.child({ file: path }));
}

/** One write is under way at a time: the logs of partitions share the threads that do it. */
export class AuditFile implements AuditOutput {
  readonly #append: Append;
  readonly #log: Logger;
  #text = '';
  #lost: (() => void)[] = [];
  #writing: Promise<void> | undefined;
  #isFailing = false;

  constructor(append: Append, log: Logger) {
    this.#append = append;
    this.#log = log;
  }

  write(event: string, fields: LogFields, lost: () => void): void {
    if (this.#text.length >= MAX_WAITING_CHARS) {
      lost();
      return;
    }
    this.#text += `${JSON.stringify({ time: new Date().toISOString(), event, ...fields })}\n`;
    this.#lost.push(lost);
    this.#writing ??= this.#writeAll();
  }

  async close(): Promise<void> {
    await this.#writing;
  }

  async #writeAll(): Promise<void> {
    while (this.#text !== '') {
      // A write that failed may have left half a line.
      const text = this.#isFailing ? `\n${this.#text}` : this.#text;
      const lost = this.#lost;
      this.#text = '';
      this.#lost = [];
      try {
        await this.#append(text);
        if (this.#isFailing) this.#log.info('audit-file.written-again');
        this.#isFailing = false;
      } catch (error) {
        if (!this.#isFailing) this.#log.error('audit-file.failed', { reason: messageOf(error), effect: 'its lines are lost, and counted' });
        this.#isFailing = true;
        for (const tell of lost) tell();
      }
    }
    this.#writing = undefined;
  }
}
