/**
 * Reads sockets into one buffer that all of them share. By default Node allocates a buffer for each read and reads at most 64 KiB, so a large
 * message is allocated twice: in pieces, and whole.
 *
 * Node offers this as the option `onread`, but not for sockets that a server accepts. So this file sets what that option sets. On a Node that
 * does it differently, ordinary `data` events take its place.
 */
import type { Socket } from 'node:net';
import { isEncrypted } from './tls.ts';

const SHARED_BYTES = 1 << 20;
let shared: Buffer | undefined;

interface Internals {
  readonly _handle?: { useUserBuffer?(buffer: Buffer): void } | null;
  [field: symbol]: unknown;
}

/** Passes all bytes of a connected socket to `read`, starting with those that were put back. `read` must copy what it keeps. It gets nothing while the socket is paused. */
export function borrowReads(socket: Socket, read: (bytes: Buffer) => void): void {
  const first: Buffer | null = socket.read();
  if (!useSharedBuffer(socket, isEncrypted(socket) ? heldWhilePaused(socket, read) : read)) socket.on('data', read);
  socket.resume();
  if (first !== null) read(first);
}

/** A paused TLS socket reads no more from the network, but still hands over the records that it has read already. */
function heldWhilePaused(socket: Socket, read: (bytes: Buffer) => void): (bytes: Buffer) => void {
  const held: Buffer[] = [];
  socket.on('resume', () => {
    while (held.length > 0 && !socket.isPaused()) read(held.shift() as Buffer);
  });
  return (bytes) => {
    if (held.length > 0 || socket.isPaused()) held.push(Buffer.from(bytes));
    else read(bytes);
  };
}

function useSharedBuffer(socket: Socket, read: (bytes: Buffer) => void): boolean {
  const internals = socket as unknown as Internals;
  const fields = Object.getOwnPropertySymbols(socket);
  const [buffer, callback] = ['kBuffer', 'kBufferCb'].map((name) => fields.find(({ description }) => description === name));
  if (buffer === undefined || callback === undefined || internals._handle?.useUserBuffer === undefined) return false;
  shared ??= Buffer.allocUnsafeSlow(SHARED_BYTES);
  internals[buffer] = shared;
  internals[callback] = (length: number, bytes: Buffer) => void read(bytes.subarray(0, length));
  internals._handle.useUserBuffer(shared);
  return true;
}
