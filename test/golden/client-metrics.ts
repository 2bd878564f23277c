import { decodeImage } from '../../src/metadata/checkpoint.ts';
import { type MetadataRecord, metadataCodec } from '../../src/metadata/records.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import type { Format } from './formats.ts';

const everything = new Map([['metrics', '*']]);
const billing = new Map([
  ['interval.ms', '30000'],
  ['match', 'client_id=billing-.*'],
  ['metrics', 'org.apache.kafka.producer.'],
]);

const records: readonly MetadataRecord[] = [
  { type: 'featureLevel', level: 16 },
  { type: 'metricsSubscription', name: 'everything', configs: everything },
  { type: 'metricsSubscription', name: 'gone', configs: everything },
  { type: 'metricsSubscription', name: 'billing', configs: billing },
  { type: 'metricsSubscription', name: 'gone', configs: new Map() },
];

export const clientMetricsFormats: readonly Format[] = [
  {
    name: 'metadata-client-metrics-v0',
    write: () => encodeRecords(metadataCodec, records),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: records,
    uncovered: 'all',
  },
  {
    name: 'metadata-image-v11',
    read: (bytes) => [...decodeImage(bytes).metricsSubscriptions],
    says: [
      ['billing', billing],
      ['everything', everything],
    ],
    uncovered: 'all',
  },
];
