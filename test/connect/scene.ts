/** A worker on virtual time, with the mock system and the topic `rows`. */
import { TestConnect, type TestConnectOptions } from 'flotilla/connect/testing';
import { TestCluster } from 'flotilla/testing';
import { onTestFinished } from 'vitest';
import { MockSystem } from './mock-system.ts';

const PLAIN = { 'key.converter.schemas.enable': false, 'value.converter.schemas.enable': false };
export const SOURCE = { 'connector.class': 'mock-source', topic: 'rows', ...PLAIN };
export const SINK = { 'connector.class': 'mock-sink', topics: 'rows' };
export const TOLERANT = { 'errors.tolerance': 'all', 'errors.deadletterqueue.topic.name': 'dead' };

export async function start(options: Partial<TestConnectOptions> = {}) {
  const system = new MockSystem();
  const cluster = await TestCluster.start({ time: 'virtual', topics: [{ name: 'rows', partitions: 1 }] });
  const connect = await TestConnect.start({ cluster, ...options, plugins: [...system.plugins, ...(options.plugins ?? [])] });
  onTestFinished(() => connect.close().finally(() => cluster.close()));
  const client = await cluster.client();
  const producer = client.producer();
  const send = (values: readonly string[], topic = 'rows') =>
    producer.sendBatch(
      topic,
      values.map((value) => ({ value })),
    );
  const task = async (name: string) => (await connect.status(name)).tasks[0];
  const setState = (name: string, state: 'RUNNING' | 'PAUSED' | 'STOPPED') => connect.ask((all, call) => all.setState(name, state, call));
  const values = async (topic: string, count?: number) => (await cluster.records(topic, { count })).map(({ value }) => value);
  return { system, cluster, connect, client, send, task, setState, values };
}
