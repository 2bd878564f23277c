/** What a protocol may ask about the TLS of a connection that a port gave it. */
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { subjectOf } from '../security/subject.ts';

const subjects = new WeakMap<Socket, string | undefined>();

export function isEncrypted(socket: Socket): socket is TLSSocket {
  return (socket as Partial<TLSSocket>).encrypted === true;
}

/** The subject (RFC 2253) of the client's certificate. Undefined: it showed none that TLS has verified, or the subject is empty. */
export function certificateSubjectOf(socket: Socket): string | undefined {
  if (!isEncrypted(socket) || !socket.authorized) return undefined;
  if (!subjects.has(socket)) {
    const der = socket.getPeerCertificate()?.raw;
    subjects.set(socket, der && subjectOf(der));
  }
  return subjects.get(socket);
}
