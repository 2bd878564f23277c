/** The tail as a feed of the console's socket. */
import { feed } from '../live/feed.ts';
import { tailRequest } from './shapes.ts';
import { tail } from './tail.ts';

export const tailFeed = feed({ name: 'tail', input: tailRequest.entries, open: (request) => tail(request, request.input) });
