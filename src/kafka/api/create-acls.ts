/** CreateAcls: each ACL has its own result. */
import { createAcls as create } from '../../broker/operations/security/acls.ts';
import { orRefusal, refusalOf } from '../../broker/operations/security/change.ts';
import { defineApi } from '../api.ts';
import { outcomeOf } from '../errors.ts';
import { aclCreation, aclOf, checkAuthorizer } from '../security/acls.ts';
import { int16, int32, string } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

export const createAcls = defineApi({
  key: 30,
  name: 'CreateAcls',
  versions: [1, 3],
  flexibleSince: 2,
  request: struct({ creations: array(aclCreation) }),
  response: struct({ throttleTimeMs: from(0, int32), results: array(struct({ errorCode: int16, errorMessage: nullable(string) })) }),
  handle: async ({ creations }, call) => {
    checkAuthorizer(call);
    const items = creations.map((creation) => orRefusal(() => aclOf(creation)));
    const { result } = await create(call.operations, call, { items, allOrNothing: false });
    return { results: result.map((outcome) => outcomeOf(refusalOf(outcome))) };
  },
  refuse: ({ errorCode, errorMessage }, { creations }) => ({ results: creations.map(() => ({ errorCode, errorMessage })) }),
});
