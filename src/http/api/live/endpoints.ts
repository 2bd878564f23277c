/** The live socket, and the plain GETs of what only feeds would show otherwise. */
import type { Endpoint } from '../endpoint.ts';
import { liveSocket } from './socket.ts';

export const liveEndpoints: readonly Endpoint[] = [liveSocket];
