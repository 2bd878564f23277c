/** Implements {@link Compute} with a worker thread for cleanings and one for inspections. Each starts on first use, and after it dies. */
import { Worker } from 'node:worker_threads';
import { assert } from '../base/assert.ts';
import type { Cleaning, CleaningOptions, Compute, Inspection, InspectionOptions, Noted } from '../base/compute.ts';
import { FlotillaError, sentenceOf } from '../base/errors.ts';
import { type ComputeAnswer, type ComputeRequest, transferable } from './compute-messages.ts';

/** A few MB of batches take tens of milliseconds, so a worker that takes this long is hung. */
const ANSWER_MS = 60_000;
/** How long to wait for the thread to terminate. */
const CLOSE_MS = 1_000;
/** Heap limits of the worker, in MiB. Buffers and the key map are outside the heap. */
const HEAP_MIB = { maxOldGenerationSizeMb: 256, maxYoungGenerationSizeMb: 8 };

interface Waiting {
  resolve(answer: ComputeAnswer): void;
  reject(error: Error): void;
}

export class WorkerCompute implements Compute {
  readonly #path: URL;
  #cleaner: Thread | undefined;
  #inspector: Thread | undefined;
  #closed = false;

  /** `path` is the worker's module. It is next to this module in the compiled output too. */
  constructor(path = new URL(`./compute-worker.${import.meta.url.endsWith('.ts') ? 'ts' : 'js'}`, import.meta.url)) {
    this.#path = path;
  }

  beginCleaning(options: CleaningOptions): Cleaning {
    assert(!this.#closed, 'a closed worker cannot begin a cleaning');
    if (this.#cleaner?.dead !== false) this.#cleaner = new Thread(this.#path);
    const thread = this.#cleaner;
    // If this fails, for example for lack of memory, the thread ends and the next call rejects.
    thread.ask({ type: 'begin', options }).catch((error: Error) => thread.end(error));
    return {
      note: async (bytes) => (await thread.ask({ type: 'note', bytes })).noted as Noted,
      clean: async (bytes) => (await thread.ask({ type: 'clean', bytes })).bytes as Uint8Array,
      end: () => void thread.ask({ type: 'end' }).catch(() => {}),
    };
  }

  async inspect(bytes: Uint8Array, options: InspectionOptions): Promise<Inspection> {
    try {
      if (this.#closed) throw stopping();
      if (this.#inspector?.dead !== false) this.#inspector = new Thread(this.#path);
      return (await this.#inspector.ask({ type: 'inspect', bytes, options })).inspection as Inspection;
    } catch (error) {
      if (error instanceof FlotillaError && error.code !== 'CLOSED') throw error;
      const message = `The record batch could not be checked, so it was not appended: ${sentenceOf(error)} Send it again.`;
      throw new FlotillaError('REQUEST_TIMED_OUT', message, { cause: error });
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    await Promise.all([this.#cleaner?.end(stopping()), this.#inspector?.end(stopping())]);
  }
}

function stopping(): FlotillaError {
  return new FlotillaError('CLOSED', 'The broker is stopping.');
}

/** One worker thread, from its start to its exit. */
class Thread {
  readonly #worker: Worker;
  /** In request order, which is also the order of the answers. */
  readonly #waiting: Waiting[] = [];
  #timer: NodeJS.Timeout | undefined;
  dead = false;

  constructor(path: URL) {
    this.#worker = new Worker(path, { resourceLimits: HEAP_MIB, name: 'compute' });
    this.#worker.unref();
    this.#worker.on('message', (answer: ComputeAnswer) => this.#answered(answer));
    this.#worker.on('messageerror', (error) => void this.end(error));
    this.#worker.on('error', (error) => void this.end(error instanceof Error ? error : new Error(String(error))));
    this.#worker.on('exit', (code) => void this.end(new Error(`The worker thread exited with code ${code}.`)));
  }

  ask(request: ComputeRequest): Promise<ComputeAnswer> {
    if (this.dead) return Promise.reject(new Error('The worker thread has ended.'));
    return new Promise((resolve, reject) => {
      const bytes = 'bytes' in request ? transferable(request.bytes) : undefined;
      this.#worker.postMessage(bytes === undefined ? request : { ...request, bytes }, bytes === undefined ? [] : [bytes.buffer]);
      // Queue only after sending. A request that fails to send gets no answer, and would otherwise receive the next request's.
      this.#waiting.push({ resolve, reject });
      this.#timer ??= this.#patience();
    });
  }

  async end(error: Error): Promise<void> {
    if (this.dead) return;
    this.dead = true;
    clearTimeout(this.#timer);
    for (const { reject } of this.#waiting.splice(0)) reject(error);
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise((resolve) => {
      timer = setTimeout(resolve, CLOSE_MS);
    });
    await Promise.race([this.#worker.terminate(), late]);
    clearTimeout(timer);
  }

  #answered(answer: ComputeAnswer): void {
    clearTimeout(this.#timer);
    const waiting = this.#waiting.shift();
    this.#timer = this.#waiting.length > 0 ? this.#patience() : undefined;
    const { error } = answer;
    if (error === undefined) waiting?.resolve(answer);
    else waiting?.reject(error.number === undefined ? new Error(error.message) : FlotillaError.fromNumber(error.number, error.message));
  }

  #patience(): NodeJS.Timeout {
    const late = () => void this.end(new Error(`The worker thread did not answer within ${ANSWER_MS} ms.`));
    return setTimeout(late, ANSWER_MS).unref();
  }
}
