import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { type ChannelCredentials, credentials } from '@grpc/grpc-js';

/** What a peer has for its first word on a connection. */
const PATIENCE_MS = 4_000;
const MAX_PATIENCE_MS = 32_000;

/**
 * The connections of a channel that have not heard from the peer yet. gRPC would wait for ever (https://github.com/grpc/grpc-node/issues/2785), and the peer may be
 * gone since they were made: so they are given up for other ones. Or it is busy. Then, if all callers left after the same time, it would greet only those who
 * have just gone, and never get out of that; so each in a row stays twice as long as the one before.
 */
export class FirstWord {
  private patienceMs = PATIENCE_MS;
  private readonly made = new Set<Socket>();
  private latest: ChannelCredentials | undefined;

  get isAwaited(): boolean {
    return [...this.made].some(isSilent);
  }

  /** For a client that replaces the one before. `secure` starts TLS on a new connection; the handshake counts as silence. */
  credentials(secure?: (socket: Socket) => TLSSocket): ChannelCredentials {
    const plain = credentials.createInsecure();
    const connector = plain._createSecureConnector.bind(plain);
    plain._createSecureConnector = (...given) => {
      const made = connector(...given);
      const connect: typeof made.connect = (socket) => {
        // gRPC would keep it open, for nobody.
        if (plain !== this.latest) return Promise.reject(new Error('The connection took so long that another one was begun.'));
        const encrypted = secure?.(socket);
        this.await(encrypted ?? socket);
        return encrypted === undefined ? made.connect(socket) : handshakeOf(encrypted);
      };
      return { ...made, connect };
    };
    this.latest = plain;
    return plain;
  }

  /** Closes a connection that was just made if the peer stays silent. */
  await(socket: Socket): void {
    this.made.add(socket);
    const deadline = setTimeout(() => {
      if (!isSilent(socket)) return;
      this.patienceMs = Math.min(this.patienceMs * 2, MAX_PATIENCE_MS);
      socket.destroy();
    }, this.patienceMs);
    deadline.unref();
    socket.once('close', () => {
      clearTimeout(deadline);
      this.made.delete(socket);
      if (!isSilent(socket)) this.patienceMs = PATIENCE_MS;
    });
  }
}

function handshakeOf(socket: TLSSocket): Promise<{ socket: Socket; secure: boolean }> {
  return new Promise((resolve, reject) => {
    socket.once('secureConnect', () => resolve({ socket, secure: true }));
    socket.on('error', reject);
    socket.once('close', () => reject(new Error('The TLS handshake got no answer.')));
  });
}

function isSilent(socket: Socket): boolean {
  return socket.bytesRead === 0;
}
