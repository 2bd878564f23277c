import type { StoreFault, StoreRequest } from '../../../src/testing/world/object-store.ts';
import { STORE_URL } from '../tiers/shape.ts';
import { type Fault, type Occurrence, victimOf } from './fault.ts';

/** It is longer than any timeout of a request. */
export const MAX_STORE_DELAY_MS = 4_000;
const REQUESTS: readonly StoreRequest[] = ['put', 'get', 'list', 'delete'];

/** Faults of the bucket. Only worlds that have one draw them. */
export const storeFaults: readonly Fault[] = [
  {
    name: 'storeDown',
    about: 'the bucket fails or refuses requests: all or a share, of all brokers or of one',
    inflict: (occurrence) => inject(occurrence, { kind: occurrence.random.pick(['down', 'down', 'refused']) }),
  },
  {
    name: 'storeHangs',
    about: 'the bucket never answers',
    inflict: (occurrence) => inject(occurrence, { kind: 'hang' }),
  },
  {
    name: 'storeSlow',
    about: "the bucket is slow, so a write may complete after its timeout or its sender's death",
    inflict: (occurrence) => inject(occurrence, { kind: 'slow', delayMs: occurrence.random.pick([50, 500, MAX_STORE_DELAY_MS]) }),
  },
  {
    name: 'storeAmbiguous',
    about: 'the bucket answers with an error, and still does the write, at once or later',
    inflict: (occurrence) => inject(occurrence, { kind: 'ambiguous', delayMs: occurrence.random.pick([0, 500, MAX_STORE_DELAY_MS]) }),
  },
  {
    name: 'storeForgets',
    about: 'the bucket acknowledges a segment and does not keep it (only without backups)',
    inflict: (occurrence) => inject(occurrence, { kind: 'forgets', requests: ['put'], keys: /\.segment$/, share: 0.2 }),
  },
];

function inject(occurrence: Occurrence, fault: StoreFault): void {
  const { cluster, random, bite, until } = occurrence;
  const scope = {
    share: random.pick([0.2, 0.6, 1, 1]),
    host: random.chance(0.3) ? victimOf(occurrence).host : undefined,
    requests: random.chance(0.3) ? [random.pick(REQUESTS)] : undefined,
  };
  until(cluster.stores.at(STORE_URL).inject({ ...scope, ...fault, onHit: bite }));
}
