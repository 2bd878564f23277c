/** Apache's IcebergSinkConnector. docs/connect/iceberg.md is the manual, and README.md explains the folders. */
import { defineSink } from 'flotilla/connect';
import { configProblems, SETTINGS } from './settings.ts';
import type { IcebergSink } from './sink/sink.ts';

export const icebergSink = defineSink<typeof SETTINGS, IcebergSink>({
  name: 'iceberg-sink',
  classes: ['org.apache.iceberg.connect.IcebergSinkConnector', 'io.tabular.iceberg.connect.IcebergSinkConnector'],
  doc: "Appends records to Apache Iceberg tables, or keeps those current from keys, tombstones and Debezium's change events.",
  guarantee: 'exactly-once',
  config: SETTINGS,
  check: configProblems,
  batchSize: () => 2_000,
  // These modules are imported on demand, because the worker must be able to list this connector while its libraries are not installed.
  validate: async (context) => (await import('./sink/validate.ts')).validate(context),
  openCopies: async (context, sample) => (await import('./verify/copy.ts')).openCopies(context, sample),
  open: async (context) => (await import('./sink/sink.ts')).IcebergSink.open(context),
  write: (records, _, sink) => sink.write(records),
  flush: (_, sink) => sink.flush(),
  drain: (_, sink) => sink.commit(),
  sweep: (resync, _, sink) => sink.sweep(resync),
  sweepsWhileWriting: true,
  held: (sink) => sink.held(),
  release: (partition, sink) => sink.release(partition),
  close: (sink) => sink.close(),
});
