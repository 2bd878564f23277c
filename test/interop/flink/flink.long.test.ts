/** Apache Flink with its exactly-once sink, as docs/flink-and-spark.md describes it. */
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { TemporaryDirectory } from '../../processes.ts';
import { endCluster, startCluster } from '../cluster.ts';
import { compile, JAVA, jarsOf } from '../java/jvm.ts';
import { expectOutages } from '../outages.ts';
import { tour } from '../tour.ts';

const classes = new TemporaryDirectory();
let path: string;

beforeAll(async () => {
  const jars = await jarsOf(join(import.meta.dirname, 'pom.xml'));
  // Flink loads a job's functions by name, so the source file cannot be run directly.
  await compile(import.meta.dirname, jars, classes.path);
  path = [join(jars, '*'), classes.path].join(delimiter);
  await startCluster();
});
afterAll(async () => {
  classes[Symbol.dispose]();
  await endCluster();
});

test.each(['INCREMENTING', 'POOLING'])('a job with %s ids copies each record once, while brokers are killed', async (naming) => {
  using files = new TemporaryDirectory();
  const command = [...JAVA, '--add-opens=java.base/java.util=ALL-UNNAMED', `-Djava.io.tmpdir=${files.path}`, '-cp', path, 'CopyJob'];
  const said = await tour({ command }, files.path, naming);
  expectOutages(said);
  expect(said).toMatch(/each of \d+ records was copied once/);
});
