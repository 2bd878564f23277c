/** The first bytes of a connection, which say what it speaks. Whoever takes it gets them as if nobody had looked. */
import type { Socket } from 'node:net';
import type { Protocol } from './protocol.ts';

/** What a connection has to say what it speaks. */
const FIRST_WORD_MS = 4_000;

export interface Greeted<P> {
  /** It speaks this. */
  readonly spoken: (protocol: P) => void;
  /** It speaks none of the protocols. */
  readonly foreign: (first: Buffer) => void;
  /** Its time is over. */
  readonly silent: () => void;
}

/** Calls one of `greeted` once, or nothing where the connection ends before. */
export function readFirstBytes<P extends Pick<Protocol, 'recognizes'>>(
  socket: Socket,
  protocols: readonly P[],
  { spoken, foreign, silent }: Greeted<P>,
): void {
  let first: Buffer = Buffer.alloc(0);
  const giveUp = (): void => {
    done();
    silent();
  };
  let late: NodeJS.Immediate | undefined;
  const timer = setTimeout(() => {
    // Where this process was busy for so long, the bytes may be there, and not read yet.
    late = setImmediate(giveUp);
  }, FIRST_WORD_MS);
  const done = (): void => {
    clearTimeout(timer);
    clearImmediate(late);
    socket.off('data', read);
    socket.off('close', done);
  };
  const read = (bytes: Buffer): void => {
    first = first.length === 0 ? bytes : Buffer.concat([first, bytes]);
    const answers = protocols.map((protocol) => protocol.recognizes(first));
    const protocol = protocols[answers.indexOf(true)];
    if (protocol === undefined && answers.includes(undefined)) return;
    done();
    if (protocol === undefined) {
      foreign(first);
      return;
    }
    socket.pause();
    socket.unshift(first);
    spoken(protocol);
  };
  socket.on('data', read);
  socket.once('close', done);
  socket.resume();
}
