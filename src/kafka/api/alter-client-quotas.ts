/** AlterClientQuotas: sets and removes quotas. Each entity has its own result, and gets all of its changes or none. */
import { orRefusal, refusalOf } from '../../broker/operations/security/change.ts';
import { alterQuotas } from '../../broker/operations/security/quotas.ts';
import { defineApi } from '../api.ts';
import { outcomeOf } from '../errors.ts';
import { entityOf, quotaEntity } from '../security/quotas.ts';
import { boolean, float64, int16, int32, string } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

export const alterClientQuotas = defineApi({
  key: 49,
  name: 'AlterClientQuotas',
  versions: [0, 1],
  flexibleSince: 1,
  request: struct({
    entries: array(struct({ entity: quotaEntity, ops: array(struct({ key: string, value: float64, remove: boolean })) })),
    validateOnly: boolean,
  }),
  response: struct({
    throttleTimeMs: from(0, int32),
    entries: array(struct({ errorCode: int16, errorMessage: nullable(string), entity: quotaEntity })),
  }),
  handle: async ({ entries, validateOnly }, call) => {
    const items = entries.map(({ entity, ops }) => {
      const values = ops.map(({ key, value, remove }) => ({ key, value: remove ? undefined : value }));
      return orRefusal(() => ({ entity: entityOf(entity), values }));
    });
    const { result } = await alterQuotas(call.operations, call, { items, allOrNothing: false, validateOnly });
    return { entries: entries.map(({ entity }, at) => ({ ...outcomeOf(refusalOf(result[at])), entity })) };
  },
  refuse: ({ errorCode, errorMessage }, { entries }) => ({ entries: entries.map(({ entity }) => ({ errorCode, errorMessage, entity })) }),
});
