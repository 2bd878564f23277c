/** Kafka's FileStreamSinkConnector. */
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { ConnectorError, type Context, defineSink, fileError } from 'flotilla/connect';
import { valueText } from '../common/value-text.ts';
import { fileSetting, type OpenFile, openFile, readAt, statFile, validateFile } from './regular-file.ts';

/** How long to wait before an unterminated last line counts as abandoned. Another task may still be writing that line. */
const SETTLE_MS = 100;
const LF = 0x0a;

export const fileSink = defineSink({
  name: 'file-sink',
  classes: ['org.apache.kafka.connect.file.FileStreamSinkConnector'],
  doc: "Appends each record's value to a file, as a line.",
  config: { file: fileSetting('The file to append to. It is created if it is missing.') },
  validate: validateFile,
  async open(context) {
    const appender = new Appender(context);
    await appender.flush();
    return appender;
  },
  write(records, { reject }, appender) {
    const lines: string[] = [];
    for (const record of records) {
      try {
        lines.push(valueText(record.valueSchema, record.value));
      } catch (error) {
        reject(record, error as Error);
      }
    }
    lines.push('');
    appender.add(lines.join('\n'));
  },
  flush: (_, appender) => appender.flush(),
  close: (appender) => appender.close(),
});

/** Buffers lines, and appends and syncs them on {@link flush}. It reopens the path if the file was rotated, or after an error. */
class Appender {
  readonly #context: Context<{ readonly file: string }>;
  #file: OpenFile | undefined;
  /** The size of the file after the last write, unless somebody else has changed it. */
  #size = 0;
  #unwritten: Buffer[] = [];

  constructor(context: Context<{ readonly file: string }>) {
    this.#context = context;
  }

  add(text: string): void {
    if (text !== '') this.#unwritten.push(Buffer.from(text));
  }

  /** Resolves once all text is on the disk. */
  async flush(): Promise<void> {
    const parts = this.#unwritten.splice(0);
    const path = await this.#context.realPath(this.#context.config.file);
    try {
      const stats = await statFile(path);
      const file = this.#file !== undefined && this.#file.inode === stats?.ino ? this.#file : await this.#open(path);
      if (parts.length === 0) return;
      const size = Number(stats?.size ?? 0);
      if (size !== this.#size && (await this.#endsInHalfALine(file, size))) parts.unshift(Buffer.of(LF));
      const bytes = Buffer.concat(parts);
      this.#context.signal.throwIfAborted();
      // Appends with one write if possible, so that the lines of several tasks do not interleave. `appendFile` would make several.
      for (let done = 0; done < bytes.length;) {
        const { bytesWritten } = await file.handle.write(bytes, done);
        done += bytesWritten;
      }
      await file.handle.datasync();
      this.#size = size + bytes.length;
    } catch (error) {
      await this.close().catch(() => {});
      throw fileError(path, error);
    }
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.handle.close();
  }

  async #open(path: string): Promise<OpenFile> {
    await this.close();
    const file = await openFile(path, constants.O_RDWR | constants.O_APPEND | constants.O_CREAT);
    if (file === undefined) throw new ConnectorError(`The directory of ${path} does not exist. Create it, and restart the task.`);
    this.#file = file;
    this.#size = 0;
    // A new file survives a power cut only once its directory is synced. Windows cannot do that.
    if (process.platform !== 'win32') {
      const directory = await open(dirname(path));
      await directory.sync().finally(() => directory.close());
    }
    return file;
  }

  /** Whether the file still ends without a line feed after a short wait. The caller then ends that line, which may be somebody else's. */
  async #endsInHalfALine(file: OpenFile, size: number): Promise<boolean> {
    const isOpenAt = async (end: number) => end > 0 && ((await readAt(file, end - 1, 1))[0] ?? LF) !== LF;
    if (!(await isOpenAt(size))) return false;
    await this.#context.sleep(SETTLE_MS);
    return isOpenAt((await file.handle.stat()).size);
  }
}
