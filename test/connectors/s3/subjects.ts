import { randomUUID } from 'node:crypto';
import { s3Sink, s3Source } from '../../../connectors/s3/index.ts';
import { jsonLines, rowsIn, type SinkSubject, type SourceSubject, WRONG_PASSWORD } from '../faults.ts';
import type { SourcePlace } from '../questions.ts';
import { withServer } from '../with-server.ts';
import { withGateway } from './gateway.ts';
import { filesBelow, startS3 } from './server.ts';
import { fileNames, STORAGE_SINK } from './storage-questions.ts';

/** Runs SeaweedFS for the tests of a file. */
export function withS3() {
  const s3 = withServer(startS3);
  const gateway = withGateway({
    port: () => s3().port,
    busy: [503, '<Error><Code>SlowDown</Code></Error>'],
    expired: [403, '<Error><Code>InvalidAccessKeyId</Code></Error>'],
    key: 'aws.access.key.id',
    translate: (text, login) => text.replace(login, 'test'),
  });
  const shared = {
    port: gateway.port,
    place: '127.0.0.1:',
    wrongLogin: { config: () => ({ 'aws.secret.access.key': WRONG_PASSWORD }), key: 'aws.secret.access.key' },
  };

  function configAt(port: number) {
    return { ...s3().config, 'store.url': `http://127.0.0.1:${port}`, 'topics.dir': randomUUID(), 'value.converter.schemas.enable': false };
  }

  const sink: SinkSubject = {
    sink: s3Sink,
    ...shared,
    questions: { ...gateway.questions, ...STORAGE_SINK, neighbour: () => sink.prepare(gateway.port()) },
    badRecords: [{ value: null }],
    async prepare(port) {
      const config = { ...configAt(port), 'flush.size': 70, 'rotate.schedule.interval.ms': 300 };
      return { config, written: async () => [...(await filesBelow(s3(), config['topics.dir'])).values()].flatMap(rowsIn) };
    },
  };

  const source: SourceSubject<SourcePlace & { replace(): void }> = {
    source: s3Source,
    ...shared,
    polls: true,
    questions: {
      ...gateway.questions,
      proof: { after: { 'tasks.max': 2 } },
      history: { replace: (place: { replace(): void }) => place.replace() },
      neighbour: (first) => ({ ...first, topic: 'second', config: { ...first.config, 'topic.regex.list': 'second:.*' } }),
      values: {},
    },
    async prepare(port) {
      const config = { ...configAt(port), mode: 'GENERIC', 'topic.regex.list': 'files:.*', 's3.poll.interval.ms': 100 };
      const { client, Bucket } = s3();
      const { next, replace } = fileNames(config['topics.dir']);
      return {
        config,
        topic: 'files',
        replace,
        add: (rows) => client.putObject({ Bucket, Key: next(), Body: jsonLines(rows) }),
      };
    },
  };

  return { sink, source };
}
