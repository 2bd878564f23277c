import { defineSink } from 'flotilla/connect';
import { loginProblems } from '../connection.ts';
import { SINK, sinkProblems } from './settings.ts';
import { Writer } from './writer.ts';

export const jdbcSink = defineSink<typeof SINK, Writer>({
  name: 'jdbc-sink',
  classes: ['io.confluent.connect.jdbc.JdbcSinkConnector'],
  doc: 'Writes records to tables in PostgreSQL.',
  config: SINK,
  guarantee: (config) => (config['insert.mode'] === 'insert' ? 'at-least-once' : 'exactly-once'),
  check: sinkProblems,
  validate: loginProblems,
  batchSize: (config) => config['batch.size'],
  open: (context) => new Writer(context),
  write: (records, _, writer) => writer.write(records),
  close: (writer) => writer.close(),
});
