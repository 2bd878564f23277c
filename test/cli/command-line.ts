/** Runs a command line in this process, and captures its output. */

import { Readable, Writable } from 'node:stream';
import type { Streams } from '../../src/cli/io.ts';
import { execute } from '../../src/cli/main.ts';
import type { Connect } from '../../src/cli/session.ts';
import { FakeCluster } from './fake.ts';

export interface Outcome {
  readonly code: number;
  readonly out: string;
  readonly bytes: Buffer;
  readonly err: string;
  /** Stdout, parsed as one JSON document. */
  readonly json: unknown;
}

export interface Setting {
  readonly cluster?: FakeCluster;
  /** Used instead of `cluster`. */
  readonly connect?: Connect;
  readonly stdin?: string | Uint8Array | Readable;
  readonly env?: Readonly<Record<string, string>>;
  /** Receives each line of stdout, and may close the stream. */
  readonly stdout?: Writable;
  readonly interrupt?: (interrupt: () => void) => void;
}

/** Runs a command line against a fake cluster. */
export async function flotilla(argv: readonly string[], setting: Setting = {}): Promise<Outcome> {
  const out: Buffer[] = [];
  const err: Buffer[] = [];
  const { stdin = '', cluster = new FakeCluster() } = setting;
  const streams: Streams = {
    stdin: stdin instanceof Readable ? stdin : Readable.from([Buffer.from(stdin)]),
    stdout: setting.stdout ?? collect(out),
    stderr: collect(err),
    env: setting.env ?? {},
  };
  const code = await execute(argv, streams, setting.connect ?? (() => cluster.connect()), setting.interrupt);
  const bytes = Buffer.concat(out);
  return {
    code,
    out: bytes.toString(),
    bytes,
    err: Buffer.concat(err).toString(),
    get json() {
      return JSON.parse(bytes.toString());
    },
  };
}

function collect(chunks: Buffer[]): Writable {
  return new Writable({
    write(chunk: Buffer, _encoding, done) {
      chunks.push(Buffer.from(chunk));
      done();
    },
  });
}
