import { snowflakeSink } from '../../../connectors/snowflake/index.ts';
import type { SinkSubject } from '../faults.ts';
import { withServer } from '../with-server.ts';
import { newKey, SnowflakeMock } from './mock.ts';

export const PLAIN = { 'value.converter.schemas.enable': false };

const otherKey = () => ({ 'snowflake.private.key': String(newKey().privateKey.export({ type: 'pkcs8', format: 'pem' })) });

/** Runs a mock of Snowflake for the tests of a file. */
export function withSnowflakeMock() {
  const mock = withServer(async (opened) => opened.use(await SnowflakeMock.start()));
  let tables = 0;

  const sink: SinkSubject = {
    sink: snowflakeSink,
    port: () => mock().port,
    place: '127.0.0.1:',
    badRecords: [{ value: '5' }, { value: '{"a":1,"A":2}' }],
    wrongLogin: { config: otherKey, key: 'snowflake.private.key' },
    questions: {
      proof: { before: { 'snowflake.streaming.max.client.lag': 600 }, after: { 'behavior.on.null.values': 'ignore' }, sameKey: 'all' },
      refusal: {
        begin() {
          mock().refusal = [409, {}];
          return () => {
            mock().refusal = undefined;
          };
        },
      },
      history: true,
      neighbour: () => sink.prepare(mock().port),
      values: {},
      login: () => ({
        key: 'snowflake.private.key',
        change() {
          mock().key = newKey();
          mock().tokens.clear();
          return mock().configAt()['snowflake.private.key'];
        },
      }),
    },
    async prepare(port) {
      const table = `T${++tables}`;
      const rowOf = (line: string) => JSON.parse(line).RECORD_CONTENT ?? { ...JSON.parse(line), RECORD_METADATA: undefined };
      const config = {
        ...mock().configAt(port),
        ...PLAIN,
        'snowflake.topic2table.map': `.*:${table}`,
        'snowflake.streaming.max.client.lag': 0,
      };
      return { config, written: async () => mock().linesOf(table).map(rowOf) };
    },
  };

  return { sink };
}
