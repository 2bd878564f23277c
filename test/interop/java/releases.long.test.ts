/** Tests the other releases of Kafka's Java client that are in common use. */
import { afterAll, beforeAll, test } from 'vitest';
import { endCluster, startCluster } from '../cluster.ts';
import { COOPERATIVE, tourOf } from './tour.ts';

beforeAll(startCluster);
afterAll(endCluster);

test('Java 4.4.0', () => tourOf('4.4.0'));
test('Java 3.9.1', () => tourOf('3.9.1', COOPERATIVE));
test('Java 2.8.2', () => tourOf('2.8.2'));
