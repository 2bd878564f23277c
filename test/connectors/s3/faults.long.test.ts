import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll } from 'vitest';
import { s3Sink, s3Source } from '../../../connectors/s3/index.ts';
import { describeSinkFaults, describeSourceFaults, jsonLines, rowsIn, WRONG_PASSWORD } from '../faults.ts';
import { filesBelow, startS3 } from './server.ts';

const opened = new AsyncDisposableStack();
let s3: Awaited<ReturnType<typeof startS3>>;
beforeAll(async () => {
  s3 = await startS3(opened);
});
afterAll(() => opened.disposeAsync());

const shared = {
  ...{ port: () => s3.port, place: '127.0.0.1:' },
  wrongLogin: { config: () => ({ 'aws.secret.access.key': WRONG_PASSWORD }), key: 'aws.secret.access.key' },
};

function configAt(port: number) {
  return { ...s3.config, 'store.url': `http://127.0.0.1:${port}`, 'topics.dir': randomUUID(), 'value.converter.schemas.enable': false };
}

describeSinkFaults({
  ...{ sink: s3Sink, ...shared, badRecords: [{ value: null }] },
  async prepare(port) {
    const config = { ...configAt(port), 'flush.size': 70, 'rotate.schedule.interval.ms': 300 };
    return { config, written: async () => [...(await filesBelow(s3, config['topics.dir'])).values()].flatMap(rowsIn) };
  },
});

describeSourceFaults({
  ...{ source: s3Source, ...shared, polls: true },
  async prepare(port) {
    const config = { ...configAt(port), mode: 'GENERIC', 'topic.regex.list': 'files:.*', 's3.poll.interval.ms': 100 };
    const { client, Bucket } = s3;
    return {
      ...{ config, topic: 'files' },
      add: (rows) => client.putObject({ Bucket, Key: `${config['topics.dir']}/${randomUUID()}.json`, Body: jsonLines(rows) }),
    };
  },
});
