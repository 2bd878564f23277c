/** Tests NestJS microservices with the Kafka transport, which uses kafkajs with reply topics and its own assignor. */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cached } from './cache.ts';
import { brokers, endCluster, fresh, startCluster } from './cluster.ts';
import { Running } from './running.ts';

const packages = [
  '@nestjs/microservices@12.6.3',
  '@nestjs/core@12.7.0',
  '@nestjs/common@12.7.2',
  'reflect-metadata@0.2',
  'rxjs@7',
  'kafkajs@2.2.4',
];

beforeAll(startCluster, 60_000);
afterAll(endCluster, 60_000);

it('a service receives events and answers each of its clients', async () => {
  const directory = await cached('nestjs-12.6.3', (unfinished) => ['npm', 'install', '--prefix', unfinished, ...packages]);
  // Node resolves packages from the program's directory.
  const program = join(directory, 'program.mjs');
  copyFileSync(join(import.meta.dirname, 'nestjs/program.mjs'), program);
  const { code, out, err } = await new Running(process.execPath, [program, brokers().join(), fresh('nest')]).finished;
  expect(code, out + err).toBe(0);
});
