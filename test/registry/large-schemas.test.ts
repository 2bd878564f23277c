/** Tests a registry whose large schemas go to a real worker thread. */
import { expect, onTestFinished, test } from 'vitest';
import { FlotillaError } from '../../src/base/errors.ts';
import { MAX_WAITING_REQUESTS, SchemaThread } from '../../src/platform/threads/schema-thread.ts';
import type { SchemaWorker } from '../../src/schema/worker-requests.ts';
import { Caller, order } from './caller.ts';

const names = Array.from({ length: 1_500 }, (_, at) => `field_${at}`);
const proto = (first: string) => ({
  schemaType: 'PROTOBUF',
  schema: `syntax = "proto3"; message M { ${names.map((name, at) => `${at === 0 ? first : 'int32'} ${name} = ${at + 1};`).join(' ')} }`,
});

function threaded() {
  const thread = new SchemaThread();
  onTestFinished(() => thread.close());
  const state = { asked: [] as string[], failure: undefined as Error | undefined };
  const worker: SchemaWorker = {
    request(question) {
      state.asked.push(question.kind);
      return state.failure === undefined ? thread.request(question) : Promise.reject(state.failure);
    },
    close: () => thread.close(),
  };
  return { api: new Caller(undefined, { worker }), state, thread };
}

test('the worker gives the answers that the event loop gives, and small schemas do not need it', async () => {
  const { api, state } = threaded();
  const inline = new Caller();
  const same = async (status: number, line: string, body?: object) => {
    const answer = await api.send(line, body);
    expect(answer).toEqual({ ...(await inline.send(line, body)), status });
  };
  await same(200, 'POST /subjects/a/versions', order('field_0'));
  expect(state.asked).toEqual([]);
  await same(409, 'POST /subjects/a/versions', order(...names));
  await same(422, 'POST /subjects/b/versions', order(...names, 'field_0'));
  await same(200, 'POST /subjects/p/versions?normalize=true', proto('int32'));
  await same(409, 'POST /subjects/p/versions', proto('string'));
  await same(200, 'GET /subjects/p/versions/1?format=serialized');
  expect(new Set(state.asked)).toEqual(new Set(['canonical', 'normalized', 'differences', 'formatted']));
});

test('a failure of the worker is not remembered as a fault of the schema', async () => {
  const { api, state } = threaded();
  state.failure = new FlotillaError('BROKER_NOT_AVAILABLE', 'It died.');
  expect(await api.code('POST /subjects/a/versions', order(...names))).toBe(50001);
  state.failure = undefined;
  expect(await api.register('a', order(...names))).toBe(1);
});

test('questions beyond the limit are refused at once', async () => {
  const { thread } = threaded();
  const question = { kind: 'canonical', schema: { serial: 1, type: 'AVRO', source: { schema: '"int"', references: [] } } } as const;
  const answers = await Promise.allSettled(Array.from({ length: MAX_WAITING_REQUESTS + 1 }, () => thread.request(question)));
  expect(answers.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: { code: 'THROTTLING_QUOTA_EXCEEDED' } }]);
});
