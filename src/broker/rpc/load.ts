/** Converts partition load to and from its wire form. */
import { create } from '@bufbuild/protobuf';
import { topicIdToBytes } from '../../base/ids.ts';
import {
  BusyPartitionSchema,
  HotKeySchema,
  type PartitionLoad,
  PartitionLoadSchema,
  type TopicLoad,
  TopicLoadSchema,
} from '../../gen/flotilla/v1/load_pb.ts';
import type { LedLoad, LoadedTopic } from '../operations/health/led-load.ts';

export function loadToWire({ hotKeys, ...carried }: LedLoad): PartitionLoad {
  return create(PartitionLoadSchema, { ...carried, hotKeys: hotKeys.map((key) => create(HotKeySchema, key)) });
}

export function loadFromWire({ $typeName, $unknown, ...carried }: PartitionLoad): LedLoad {
  return carried;
}

export function topicLoadToWire({ topicId, busiest, ...produced }: LoadedTopic): TopicLoad {
  return create(TopicLoadSchema, {
    ...produced,
    topicId: topicIdToBytes(topicId),
    busiest: busiest.map(({ partition, load }) => create(BusyPartitionSchema, { partition, load: loadToWire(load) })),
  });
}
