/** A worker's parts in the test's own process, with real threads. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { LogFields } from '../../src/base/environment.ts';
import type { Session } from '../../src/cli/session.ts';
import { workerParts } from '../../src/cli/worker/parts.ts';
import { openLogger } from '../../src/platform/logger.ts';
import { workerConfig } from '../../src/worker/config/config.ts';
import { threadOptions } from '../../src/worker/thread-options.ts';
import { ThreadInspector } from '../../src/worker/threads/inspector-thread.ts';

export function writeFiles(directory: string, files: Readonly<Record<string, string | object>>): void {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), typeof content === 'string' ? content : JSON.stringify(content));
  }
}

/** The text of a module that defines a source. `more` is further members of its definition. */
export function sourceModule(name: string, more = ''): string {
  return `import { defineSource } from 'flotilla/connect';
export default defineSource({ name: '${name}', doc: 'A test.', config: {}, async *read() {}, ${more} });`;
}

interface Given {
  readonly keys: Readonly<Record<string, string>>;
  readonly bootstrap?: string;
  readonly shipped?: string;
  readonly variables?: Readonly<Record<string, string>>;
}

export function partsOf({ keys, bootstrap = '', shipped, variables }: Given) {
  const lines: LogFields[] = [];
  const notes: string[] = [];
  const session = { streams: { env: { ...process.env, ...variables } }, signal: new AbortController().signal };
  const usual = workerParts(session as unknown as Session, workerConfig(keys));
  const parts = {
    ...usual,
    access: { bootstrap },
    places: { ...usual.places, ...(shipped !== undefined && { shipped }) },
    // The test runner's options would turn the bundle off.
    entry: { ...usual.entry, argv: ['bundle', ...(usual.entry.argv ?? []).slice(1)] },
    log: openLogger({ level: 'debug', format: 'json', write: (line) => lines.push(JSON.parse(line)) }),
    note: (text: string) => notes.push(text),
  };
  return { parts, lines, notes };
}

export function threadsOf(given: Given) {
  const { parts, ...seen } = partsOf(given);
  return { options: threadOptions(parts), ...seen };
}

/** `problems` validates a configuration, and joins the messages. */
export function inspectorWith(given: Given) {
  const threads = threadsOf(given);
  const inspector = new ThreadInspector(threads.options);
  const problems = async (config: Record<string, string>) => {
    const validation = await inspector.validate(
      { name: 'a', ...config },
      { mayConnect: true, permit: async () => {} },
      new AbortController().signal,
    );
    return validation.problems.map(({ message }) => message).join();
  };
  return { ...threads, inspector, problems };
}
