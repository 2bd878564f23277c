import { expect, test } from 'vitest';
import { mayAdvertise } from '../../../src/client/cluster/advertised-hosts.ts';

test.each([
  ['PLAINTEXT://broker-2:9000', undefined, 'broker-2:9001', true],
  ['PLAINTEXT://broker-2:9000', undefined, 'copy:9000', false],
  ['PLAINTEXT://0.0.0.0:9000', undefined, 'any-name:9000', true],
  ['PLAINTEXT://:9000', 'A://inside:1, B://Outside:2', 'outside:2', true],
  ['PLAINTEXT://:9000', 'PLAINTEXT://[::1]:9000', '[::1]:9000', true],
  ['PLAINTEXT://:9000', 'PLAINTEXT://new:9000', 'old:9000', false],
  [undefined, undefined, 'any-name:9000', true],
])('listeners %s and advertised.listeners %s may advertise %s: %s', (listeners, advertised, address, expected) => {
  const settings = [
    { key: 'listeners', value: listeners },
    { key: 'advertised.listeners', value: advertised },
  ];
  expect(mayAdvertise(settings, address)).toBe(expected);
});
