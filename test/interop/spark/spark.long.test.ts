/** Apache Spark's streaming and batch queries, as docs/flink-and-spark.md describes them. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { TemporaryDirectory } from '../../processes.ts';
import { endCluster, startCluster } from '../cluster.ts';
import { jarsOf } from '../java/jvm.ts';
import { expectOutages } from '../outages.ts';
import { pythonEnvironment } from '../python/packages.ts';
import { tour } from '../tour.ts';

/** PySpark has the connector's other dependencies. */
const CONNECTOR = ['spark-sql-kafka-0-10_2.13', 'spark-token-provider-kafka-0-10_2.13', 'kafka-clients', 'commons-pool2'];

let jars: string;
let packages: Record<string, string>;

beforeAll(async () => {
  jars = await jarsOf(join(import.meta.dirname, 'pom.xml'), `-DincludeArtifactIds=${CONNECTOR.join(',')}`);
  packages = await pythonEnvironment(join(import.meta.dirname, 'requirements.txt'));
  await startCluster();
});
afterAll(endCluster);

test('a query copies each committed record while brokers are killed, and goes on from its checkpoint', async () => {
  using files = new TemporaryDirectory();
  const command = ['python3', join(import.meta.dirname, 'copy_query.py')];
  const said = await tour({ command, environment: { ...packages, SPARK_LOCAL_IP: '127.0.0.1' } }, files.path, jars);
  expectOutages(said);
  expect(said).toMatch(/each of \d+ records was copied once/);
});
