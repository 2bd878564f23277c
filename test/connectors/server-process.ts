import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** A real server of another system, with its files in a temporary directory. Its program must be on the PATH. */
export class ServerProcess implements AsyncDisposable {
  readonly directory = mkdtempSync(join(tmpdir(), 'flotilla-server-'));
  #process: ChildProcess | undefined;

  /** Returns the file's path. */
  writeFile(name: string, content: string): string {
    const path = join(this.directory, name);
    writeFileSync(path, content, { mode: 0o600 });
    return path;
  }

  /** Resolves once the server's output matches `ready`. */
  start([program = '', ...args]: readonly string[], ready: RegExp, environment: Readonly<Record<string, string>> = {}): Promise<void> {
    // Some servers contain AWS's client, which would look for credentials at a cloud's metadata server.
    const env = { ...process.env, AWS_EC2_METADATA_DISABLED: 'true', ...environment };
    // In a group of its own, so that a script's children end with it.
    const started = spawn(program, args, { cwd: this.directory, env, detached: true });
    this.#process = started;
    const end = () => void this.stop();
    process.once('exit', end);
    started.once('close', () => process.off('exit', end));
    return new Promise((resolve, reject) => {
      let log = '';
      const read = (text: Buffer) => {
        log = (log + text).slice(-(4_000 + text.length));
        if (ready.test(log)) resolve();
      };
      started.stdout.on('data', read);
      started.stderr.on('data', read);
      started.on('error', reject).on('close', () => reject(new Error(`${program} did not start:\n${log}`)));
    });
  }

  /** Stops the server's processes until the result is disposed. Its connections stay open. */
  freeze(): Disposable {
    const pid = this.#process?.pid;
    if (pid === undefined) throw new Error('The server has not started.');
    process.kill(-pid, 'SIGSTOP');
    return { [Symbol.dispose]: () => void process.kill(-pid, 'SIGCONT') };
  }

  /** Keeps the data. */
  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const running = this.#process;
    if (running?.pid === undefined || running.exitCode !== null || running.signalCode !== null) return;
    process.kill(-running.pid, signal);
    await once(running, 'close');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 });
  }
}
