/** What a protocol is to the port that it is spoken on. */
import type { Socket } from 'node:net';
import type { FlotillaError } from '../base/errors.ts';

/** To add one, write this and name it where a broker's ports are put together (src/cli/compose.ts). */
export interface Protocol {
  readonly name: string;
  /** Whether a connection that begins with these bytes speaks it; undefined: more bytes are needed to tell. */
  recognizes(first: Buffer): boolean | undefined;
  /** A connection from its first byte on. The port closes it in the end, if nobody does before. */
  take(socket: Socket): void;
  /** In place of `take`: tells the client why it is not served, if the protocol has a way to. The port closes the connection soon. */
  refuse?(socket: Socket, error: FlotillaError): void;
  /** Begins nothing new. Resolves once nobody waits for an answer; after that the port cuts the connections that are left. */
  close(): Promise<void>;
}

/** For protocols whose connections begin with one of these texts. */
export function beginsWith(first: Buffer, words: readonly string[]): boolean | undefined {
  const text = first.toString('latin1', 0, Math.max(...words.map((word) => word.length)));
  if (words.some((word) => text.startsWith(word))) return true;
  return words.some((word) => word.startsWith(text)) ? undefined : false;
}
