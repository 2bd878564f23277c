import { sqsSink, sqsSource } from '../../../connectors/sqs/index.ts';
import { type Row, type SinkSubject, type SourceSubject, WRONG_PASSWORD } from '../faults.ts';
import { withGateway } from '../s3/gateway.ts';
import { withSqs } from './service.ts';

/** Runs moto, an imitation of SQS, for the tests of a file. */
export function withMoto() {
  const { createQueue, port, accessKeyId } = withSqs();
  const gateway = withGateway({
    port,
    busy: [400, '{"__type":"com.amazonaws.sqs#RequestThrottled"}'],
    expired: [403, '{"__type":"com.amazon.coral.service#UnrecognizedClientException"}'],
    key: 'aws.access.key.id',
    translate: (text, login) => text.replace(login, accessKeyId()),
  });
  const shared = {
    port: gateway.port,
    place: '127.0.0.1:',
    rows: 20,
    wrongLogin: { config: () => ({ 'aws.secret.access.key': WRONG_PASSWORD }), key: 'aws.secret.access.key' },
  };

  async function queueAt(through: number) {
    const queue = await createQueue();
    return { ...queue, config: { ...queue.config, 'sqs.url': queue.QueueUrl.replace(`:${port()}/`, `:${through}/`) } };
  }

  const source: SourceSubject = {
    source: sqsSource,
    ...shared,
    questions: {
      ...gateway.questions,
      proof: { after: { 'tasks.max': 2 } },
      history: 'It keeps no position, and deletes a message by the receipt that came with it.',
      neighbour: () => source.prepare(gateway.port()),
      values: {},
    },
    backlog: { rows: 100, bytes: 8_000 },
    rowOf: (value) => JSON.parse(JSON.parse(value).Body),
    async prepare(through) {
      const { sqs, QueueUrl, config } = await queueAt(through);
      const add = async (rows: readonly Row[]) => {
        const entries = rows.map((row, at) => ({ Id: String(at), MessageBody: JSON.stringify(row) }));
        for (let at = 0; at < rows.length; at += 10) await sqs.sendMessageBatch({ QueueUrl, Entries: entries.slice(at, at + 10) });
      };
      return {
        config: { ...config, 'kafka.topic': 'messages', 'sqs.waittime.seconds': 1, 'value.converter.schemas.enable': false },
        topic: 'messages',
        add,
      };
    },
  };

  const sink: SinkSubject = {
    sink: sqsSink,
    ...shared,
    questions: {
      ...gateway.questions,
      proof: { after: { 'sqs.message.attributes.enabled': true }, sameKey: 'all' },
      history: true,
      neighbour: () => sink.prepare(gateway.port()),
      values: {},
    },
    badRecords: [{ value: null }, { value: '"\\u0000"' }],
    async prepare(through) {
      const { config, drain } = await queueAt(through);
      const rows: Row[] = [];
      const written = async () => {
        for (const { Body = '' } of await drain()) rows.push(JSON.parse(Body));
        return rows;
      };
      return { config, written };
    },
  };

  return { source, sink };
}
