/** UpdateFeatures: raises the cluster's feature level. All other features are always at their highest levels. */
import { FlotillaError } from '../../base/errors.ts';
import { operate } from '../../broker/operations/cluster/cluster.ts';
import { defineApi, type KafkaCall } from '../api.ts';
import { outcomeOf } from '../errors.ts';
import { CLUSTER_FEATURE, featuresOf } from '../features.ts';
import type { Read } from '../wire/codec.ts';
import { boolean, int8, int16, int32, string } from '../wire/primitives.ts';
import { array, from, nullable, struct, until } from '../wire/schema.ts';

const UPGRADE = 1;

const update = struct({
  feature: string,
  maxVersionLevel: int16,
  allowDowngrade: until(0, boolean),
  upgradeType: from(1, int8, UPGRADE),
});

export const updateFeatures = defineApi({
  key: 57,
  name: 'UpdateFeatures',
  versions: [0, 2],
  flexibleSince: 0,
  request: struct({ timeoutMs: int32, featureUpdates: array(update), validateOnly: from(1, boolean) }),
  response: struct({
    throttleTimeMs: from(0, int32),
    errorCode: int16,
    errorMessage: nullable(string),
    results: until(1, array(struct({ feature: string, errorCode: int16, errorMessage: nullable(string) }))),
  }),
  handle: async ({ timeoutMs, featureUpdates, validateOnly }, call) => {
    call.operations.broker.authorizer.check(call.caller, 'raise-feature-level');
    const raised = featureUpdates.find(({ feature }) => feature === CLUSTER_FEATURE);
    for (const each of featureUpdates) check(each, call);
    if (raised !== undefined) {
      const operation = { type: 'raiseFeatureLevel', level: raised.maxVersionLevel } as const;
      await operate(call.operations, { ...call, timeoutMs: Math.max(timeoutMs, 0) }, operation, { validateOnly });
    }
    return { ...outcomeOf(undefined), results: featureUpdates.map(({ feature }) => ({ feature, ...outcomeOf(undefined) })) };
  },
  refuse: ({ errorCode, errorMessage }) => ({ errorCode, errorMessage }),
});

/** Checks that a feature exists and can be set to this level. @throws INVALID_UPDATE_VERSION */
function check({ feature, maxVersionLevel: level }: Read<typeof update>, { operations }: KafkaCall): void {
  const known = featuresOf(operations.broker.metadata.image);
  const found = known.find(({ name }) => name === feature);
  const refuse = (why: string) => new FlotillaError('INVALID_UPDATE_VERSION', `${feature} cannot be set to level ${level}. ${why}`);
  if (found === undefined) throw refuse(`There is no such feature. The features are ${known.map(({ name }) => name).join(', ')}.`);
  if (level < found.now) throw refuse(`It is at ${found.now}, and cannot be lowered.`);
  if (level > found.highest) throw refuse(`This release supports it up to ${found.highest}.`);
}
