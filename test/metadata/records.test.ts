import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { BrokerId, ClusterId, DirectoryId, ReplicaId, TopicId } from '../../src/base/ids.ts';
import { applyRecords, emptyImage } from '../../src/metadata/apply.ts';
import { decodeImage, encodeImage } from '../../src/metadata/checkpoint.ts';
import { type MetadataRecord, metadataCodec } from '../../src/metadata/records.ts';
import { decodeRecords, encodeRecords, UnknownRecordError } from '../../src/rsm/codec.ts';
import { brokerRecord, formed, history, historyAt, imagesOf, replica, topicRecord, uuid } from './arbitrary.ts';

const hex = (bytes: Uint8Array): string => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
const topicId = uuid<TopicId>(0xabc);
const d = (n: number): string => uuid(0xd0 + n);

const recovery = { generation: 1, brokerId: 3 as BrokerId, lastIndex: 300, lastTerm: 5, atMs: 256, fromReplicaId: 100, toReplicaId: 200 };

/** The bytes that are stored in logs. A line here changes only with a new version of the record. */
const golden: [MetadataRecord, string][] = [
  [{ type: 'featureLevel', level: 1 }, '0001000000000101'],
  [{ type: 'clusterFormed', clusterId: uuid<ClusterId>(0xc1), nextReplicaId: 4 }, `00020000000011${uuid(0xc1)}04`],
  [brokerRecord(2, 300, 'r'), `0003000000003602${d(2)}ac02010172010865787465726e616c0a686f7374323a393039320a686f7374323a39313932`],
  [{ type: 'fenceBroker', brokerId: 7 as BrokerId }, '0004000000000107'],
  [{ type: 'unfenceBroker', brokerId: 7 as BrokerId }, '0005000000000107'],
  [
    topicRecord(emptyImage, 0xabc, [
      [0, 1],
      [2, 0],
    ]),
    `0006000000006a${topicId}0a746f7069632d32373438010c726574656e74696f6e2e6d73043237343801` +
      `0301${d(1)}02${d(2)}03${d(3)}02020001020200`,
  ],
  [{ type: 'deleteTopic', topicId }, `00070000000010${topicId}`],
  [{ type: 'partitionLeader', topicId, partition: 5, leader: 2 as BrokerId, leaderEpoch: 130 }, `00080000000014${topicId}05028201`],
  [{ type: 'topicConfig', topicId, key: 'k', value: 'v' }, `00090000000015${topicId}016b010176`],
  [{ type: 'topicConfig', topicId, key: 'k', value: undefined }, `00090000000013${topicId}016b00`],
  [{ type: 'allocateReplicaIds', nextReplicaId: 9 }, '000a000000000109'],
  [{ type: 'allocateProducerIds', nextProducerId: 2 ** 40 }, '000b0000000006808080808020'],
  [
    { type: 'setTarget', topicId, partition: 5, epoch: 2, replicas: [replica(300, 1), replica(7, 2)], leaving: [replica(6, 3)] },
    `000c000000004b${topicId}050202ac0201${d(1)}0702${d(2)}010603${d(3)}`,
  ],
  [{ type: 'clearTarget', topicId, partition: 5 }, `000d0000000011${topicId}05`],
  [
    { type: 'replicasCommitted', topicId, partition: 5, term: 3, index: 200, replicas: [replica(7, 2)] },
    `000e0000000027${topicId}0503c801010702${d(2)}`,
  ],
  [{ type: 'replicaFailed', topicId, partition: 5, replicaId: 300 as ReplicaId }, `000f0000000013${topicId}05ac02`],
  [{ type: 'brokerConfig', brokerId: 7 as BrokerId, key: 'k', value: 'v' }, '0010000000000607016b010176'],
  [{ type: 'brokerConfig', brokerId: undefined, key: 'k', value: undefined }, '0010000000000400016b00'],
  [{ type: 'brokerState', brokerId: 7 as BrokerId, state: 'decommissioning' }, '001100000000020702'],
  [{ type: 'removeBroker', brokerId: 300 as BrokerId }, '00120000000002ac02'],
  [
    {
      type: 'addPartitions',
      topicId,
      firstReplicaId: 300,
      disks: [{ brokerId: 2 as BrokerId, directoryId: d(2) as DirectoryId }],
      partitions: [[0], [0]],
    },
    `00130000000029${topicId}ac020102${d(2)}0201000100`,
  ],
  [
    {
      type: 'setTargets',
      topicId,
      firstReplicaId: 300,
      disks: [{ brokerId: 2 as BrokerId, directoryId: d(2) as DirectoryId }],
      targets: [
        { partition: 1, replicas: [{ named: 0 }, { disk: 0 }] },
        { partition: 4, replicas: [{ named: 2 }] },
      ],
    },
    `0014000000002c${topicId}ac020102${d(2)}0201020001020104`,
  ],
  [{ type: 'setControllers', replicas: [replica(300, 1), replica(7, 2)] }, `0015000000002602ac0201${d(1)}0702${d(2)}`],
  [{ type: 'controllerMembers', voters: [replica(7, 2)], others: [replica(8, 3)] }, `00160000000026010702${d(2)}010803${d(3)}`],
  [{ type: 'processRoles', brokerId: 7 as BrokerId, roles: { broker: false, controller: true } }, '001700000000020702'],
  [{ type: 'quorumRecovered', ...recovery, nextProducerId: 9 }, '0018000000000b0103ac0205800264c80109'],
  [
    {
      type: 'recoverPartition',
      topicId,
      partition: 5,
      replicaId: 300 as ReplicaId,
      leaderEpoch: 130,
      endOffset: 7,
      lastTerm: 129,
      atMs: 128,
    },
    `0019000000001a${topicId}05ac0282010781018001`,
  ],
  [{ type: 'clusterSeparated', clusterId: uuid<ClusterId>(0xc2) }, `001a0000000010${uuid(0xc2)}`],
];

describe('metadata records', () => {
  test.each(golden)('%o has the expected encoding', (record, bytes) => {
    expect(hex(encodeRecords(metadataCodec, [record]))).toBe(bytes);
    expect(decodeRecords(metadataCodec, encodeRecords(metadataCodec, [record]))).toEqual([record]);
  });

  test('an unknown type or version is refused', () => {
    expect(() => metadataCodec.decode({ type: 99, version: 0, body: new Uint8Array() })).toThrow(UnknownRecordError);
    expect(() => metadataCodec.decode({ type: 4, version: 1, body: new Uint8Array([7]) })).toThrow(UnknownRecordError);
    expect(() => metadataCodec.decode({ type: 4, version: 0, body: new Uint8Array([7, 7]) })).toThrow(/after the end/);
  });

  test('invalid roles are refused', () => {
    for (const roles of [0, 4]) expect(() => metadataCodec.decode({ type: 23, version: 0, body: new Uint8Array([7, roles]) })).toThrow();
  });

  test('a replica on a disk that is not listed is refused', () => {
    const disks = [{ brokerId: 1 as BrokerId, directoryId: d(1) as DirectoryId }];
    const created = { ...topicRecord(emptyImage, 1, [[1]]), disks };
    const moved: MetadataRecord = {
      type: 'setTargets',
      topicId,
      firstReplicaId: 1,
      disks,
      targets: [{ partition: 0, replicas: [{ disk: 1 }] }],
    };
    for (const record of [created, moved])
      expect(() => decodeRecords(metadataCodec, encodeRecords(metadataCodec, [record]))).toThrow(/replica is on disk 1, but only 1 disks/);
  });

  test('any history survives the round trip', async () => {
    await fc.assert(
      fc.property(history, (log) => {
        for (const records of log) expect(decodeRecords(metadataCodec, encodeRecords(metadataCodec, records))).toEqual(records);
      }),
      { numRuns: 50 },
    );
  });
});

describe('checkpoint', () => {
  test('of format 1 is read', () => {
    const { image } = applyRecords(emptyImage, 3, [
      { type: 'featureLevel', level: 1 },
      formed[1]!,
      brokerRecord(1),
      { ...topicRecord(emptyImage, 1, [[0]]), firstReplicaId: 4 } as MetadataRecord,
    ]);
    const stored =
      `010301${uuid(0xc1)}0105010101${d(1)}0100010865787465726e616c0a686f7374313a393039320a686f7374313a3931393200` +
      `01${uuid(1)}07746f7069632d31010c726574656e74696f6e2e6d73013101` +
      `01${d(1)}0100000001` +
      '0400';
    expect(encodeImage(decodeImage(Uint8Array.fromHex(stored)))).toEqual(encodeImage(image));
  });

  test('of format 3, with broker states, settings and controllers, is read', () => {
    const { image } = applyRecords(emptyImage, 3, [
      { type: 'featureLevel', level: 3 },
      brokerRecord(1),
      brokerRecord(2),
      { type: 'brokerState', brokerId: 1 as BrokerId, state: 'draining' },
      { type: 'removeBroker', brokerId: 2 as BrokerId },
      { type: 'brokerConfig', brokerId: 1 as BrokerId, key: 'k', value: 'v' },
      { type: 'brokerConfig', brokerId: undefined, key: 'k', value: 'w' },
      { type: 'controllerMembers', voters: [replica(1, 1)], others: [] },
      { type: 'setControllers', replicas: [replica(1, 1), replica(2, 2)] },
      { type: 'quorumRecovered', ...recovery, nextProducerId: 1 },
      { type: 'processRoles', brokerId: 1 as BrokerId, roles: { broker: true, controller: false } },
    ]);
    const broker = `0100010865787465726e616c0a686f7374313a393039320a686f7374313a39313932`;
    const quorum = `01020101${d(1)}0202${d(2)}010101${d(1)}00010103ac0205800264c801`;
    const stored = `03030003c801010101${d(1)}${broker}000101020001016b01770101016b017601${d(2)}00${quorum}`;
    expect(encodeImage(decodeImage(Uint8Array.fromHex(stored)))).toEqual(encodeImage(image));
    expect(decodeImage(encodeImage(image))).toMatchObject({ controllers: image.controllers, recovery });
  });

  test.each([3, 9, 17, 18])('of any history at feature level %i decodes to the same image', async (level) => {
    await fc.assert(
      fc.property(historyAt(level), (log) => {
        const image = imagesOf(log).at(-1)!;
        const { topics, topicIds, ...rest } = decodeImage(encodeImage(image));
        expect([...topics].sort()).toEqual([...image.topics].sort());
        expect([...topicIds].sort()).toEqual([...image.topicIds].sort());
        expect({ ...image, ...rest }).toEqual(image);
      }),
      { numRuns: 50 },
    );
  });

  test('is the same for equal images, regardless of the order of their records', () => {
    const [level, cluster, ...registrations] = formed;
    const brokers = [...registrations, brokerRecord(4), brokerRecord(5)];
    const removals = [4, 5].map((id): MetadataRecord => ({ type: 'removeBroker', brokerId: id as BrokerId }));
    const entries = [
      [level!, cluster!, ...brokers, ...removals],
      [level!, cluster!, ...brokers.toReversed(), ...removals.toReversed()],
    ];
    const [one, other] = entries.map((records) => encodeImage(applyRecords(emptyImage, 1, records).image));
    expect(one).toEqual(other);
  });

  test('with a replica on an unlisted disk is refused', () => {
    const records = [{ type: 'featureLevel', level: 1 } as const, formed[1]!, topicRecord({ ...emptyImage, nextReplicaId: 4 }, 1, [[0]])];
    const bytes = encodeImage(applyRecords(emptyImage, 1, records).image);
    // The partition has no leader, and one replica with the id 4 on the disk 0.
    bytes[Buffer.from(bytes).lastIndexOf(Uint8Array.of(0, 0, 0, 1, 4, 0)) + 5] = 1;
    expect(() => decodeImage(bytes)).toThrow(/not listed/);
  });

  test('that has another format or the wrong length is refused', () => {
    expect(() => decodeImage(new Uint8Array([99]))).toThrow(/Upgrade the broker/);
    const bytes = encodeImage(applyRecords(emptyImage, 1, formed).image);
    for (let length = 0; length < bytes.length; length++) expect(() => decodeImage(bytes.subarray(0, length))).toThrow();
    expect(() => decodeImage(Uint8Array.from([...bytes, 0, 0]))).toThrow(/after the end/);
  });
});
