/** Closes a connection that nobody logs in on. Otherwise strangers could hold all of a listener's connections for ever. */
import type { Socket } from 'node:net';

/** As long as a Kafka client has. */
export const LOGIN_DEADLINE_MS = 30_000;

export class LoginDeadlines {
  /** By `CallContext.peer`. */
  readonly #timers = new Map<string, NodeJS.Timeout>();

  add(socket: Socket): void {
    const peer = `${socket.remoteAddress}:${socket.remotePort}`;
    const timer = setTimeout(() => socket.destroy(), LOGIN_DEADLINE_MS);
    this.#timers.set(peer, timer);
    socket.once('close', () => {
      clearTimeout(timer);
      if (this.#timers.get(peer) === timer) this.#timers.delete(peer);
    });
  }

  /** A call from there has logged in. */
  readonly lift = (peer: string): void => {
    clearTimeout(this.#timers.get(peer));
    this.#timers.delete(peer);
  };
}
