/** The metadata at feature level 14, which the releases before it must refuse. */
import { decodeImage } from '../../src/metadata/checkpoint.ts';
import { type MetadataRecord, metadataCodec } from '../../src/metadata/records.ts';
import { decodeRecords, encodeRecords } from '../../src/rsm/codec.ts';
import type { Format } from './formats.ts';

const records: readonly MetadataRecord[] = [{ type: 'featureLevel', level: 14 }];

export const featureLevelFormats: readonly Format[] = [
  {
    name: 'metadata-feature-level-v1',
    write: () => encodeRecords(metadataCodec, records),
    read: (bytes) => decodeRecords(metadataCodec, bytes),
    says: records,
    uncovered: 'all',
  },
  {
    name: 'metadata-image-v9',
    read: (bytes) => decodeImage(bytes).featureLevel,
    says: 14,
    uncovered: 'all',
  },
];
