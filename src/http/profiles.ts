/** /debug/… of a broker: where its time and its memory go, for people who look for what is slow. One profile at a time. */

import { allocationProfile, cpuProfile, heapSnapshot } from '../platform/profiles.ts';
import { isLoopback } from '../security/address.ts';
import { type HttpAnswer, type HttpContent, type HttpRoute, refusal } from './routes.ts';

const DEFAULT_SECONDS = 10;
const MAX_SECONDS = 120;

export type Profiles = Readonly<Record<'cpu' | 'allocations' | 'heap', HttpRoute>>;

/** `listener`: the host that the route is served on. A page in somebody's browser may reach the loopback too, under a name of its own. */
export function forThisMachine(listener: string, route: HttpRoute): HttpRoute {
  return (request) =>
    isLoopback(listener) && isLoopback(request.host)
      ? route(request)
      : refusal(403, 'profiles are for this machine alone: see flotilla.http.profiles');
}

/** Make them once for all listeners. */
export function profiles(): Profiles {
  let busy = false;
  const done = () => {
    busy = false;
  };
  const alone =
    (take: HttpRoute): HttpRoute =>
    async (request) => {
      if (busy) return refusal(429, 'another profile is being taken; try again when it is done');
      busy = true;
      return take(request);
    };
  const sampled = (profile: typeof cpuProfile, extension: string) =>
    alone(async ({ query, signal }) => {
      try {
        const seconds = Number(query.get('seconds') ?? DEFAULT_SECONDS);
        if (!(seconds > 0 && seconds <= MAX_SECONDS)) return refusal(400, `seconds is more than 0, and up to ${MAX_SECONDS}`);
        return file(await profile(seconds * 1000, signal), extension);
      } finally {
        done();
      }
    });
  return {
    cpu: sampled(cpuProfile, 'cpuprofile'),
    allocations: sampled(allocationProfile, 'heapprofile'),
    heap: alone(() => file(heapSnapshot().once('close', done), 'heapsnapshot')),
  };
}

function file(data: HttpContent['data'], extension: string): HttpAnswer {
  return { status: 200, content: { type: 'application/json', data, fileName: `broker.${extension}` } };
}
