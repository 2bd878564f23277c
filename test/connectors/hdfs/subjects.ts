import { randomUUID } from 'node:crypto';
import { hdfsSink, hdfsSource } from '../../../connectors/hdfs/index.ts';
import { jsonLines, rowsIn, type SinkSubject, type SourceSubject } from '../faults.ts';
import type { SourcePlace } from '../questions.ts';
import { withGateway } from '../s3/gateway.ts';
import { fileNames, STORAGE_SINK } from '../s3/storage-questions.ts';
import { withServer } from '../with-server.ts';
import { startHdfs } from './server.ts';

export const JSON_FILES = { 'format.class': 'JsonFormat', 'value.converter.schemas.enable': false };
const configAt = (port: number) => ({ 'hdfs.url': `webhdfs://127.0.0.1:${port}`, 'topics.dir': `/data/${randomUUID()}` });

/** Runs HDFS for the tests of a file. */
export function withHdfs() {
  const hdfs = withServer(startHdfs);
  const gateway = withGateway({
    port: () => hdfs().port(),
    busy: [403, '{"RemoteException":{"exception":"SafeModeException"}}'],
    expired: [403, '{"RemoteException":{"exception":"InvalidToken"}}'],
    key: 'hdfs.delegation.token',
    translate: (text, login) => text.replace(`delegation=${login}`, 'user.name=flotilla'),
  });
  const shared = {
    port: gateway.port,
    place: '127.0.0.1:',
    wrongLogin: { config: () => ({ 'hdfs.user': 'guest' }), key: 'hdfs.user' },
  };

  const sink: SinkSubject = {
    sink: hdfsSink,
    ...shared,
    questions: { ...gateway.questions, ...STORAGE_SINK, neighbour: () => sink.prepare(gateway.port()) },
    badRecords: [{ value: null }],
    async prepare(port) {
      const config = { ...configAt(port), ...JSON_FILES, 'flush.size': 70, 'rotate.schedule.interval.ms': 300 };
      return { config, written: async () => [...(await hdfs().filesBelow(config['topics.dir'])).values()].flatMap(rowsIn) };
    },
  };

  const source: SourceSubject<SourcePlace & { replace(): void }> = {
    source: hdfsSource,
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
      const files = {
        mode: 'GENERIC',
        'topic.regex.list': 'files:.*',
        'hdfs.poll.interval.ms': 100,
        'value.converter.schemas.enable': false,
      };
      const config = { ...configAt(port), ...files };
      await hdfs().ask('PUT', 'MKDIRS', config['topics.dir']);
      const { next, replace } = fileNames(config['topics.dir']);
      return { config, topic: 'files', replace, add: (rows) => hdfs().put(next(), jsonLines(rows)) };
    },
  };

  return { sink, source, hdfs };
}
