/** DescribeAcls: the ACLs that a filter selects, by resource. */
import { listAcls } from '../../broker/operations/security/acls.ts';
import { orRefusal } from '../../broker/operations/security/change.ts';
import { defineApi } from '../api.ts';
import { outcomeOf } from '../errors.ts';
import { aclFilter, checkAuthorizer, entryFields, filterOf, patternFields } from '../security/acls.ts';
import { int8, int16, int32, string } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

export const describeAcls = defineApi({
  key: 29,
  name: 'DescribeAcls',
  versions: [1, 3],
  flexibleSince: 2,
  request: aclFilter,
  response: struct({
    throttleTimeMs: from(0, int32),
    errorCode: int16,
    errorMessage: nullable(string),
    resources: array(
      struct({
        resourceType: int8,
        resourceName: string,
        patternType: int8,
        acls: array(struct({ principal: string, host: string, operation: int8, permissionType: int8 })),
      }),
    ),
  }),
  handle: (request, call) => {
    checkAuthorizer(call);
    const filter = orRefusal(() => filterOf(request));
    const acls = listAcls(call.operations.broker, call.caller, filter);
    const byPattern = Map.groupBy(acls, ({ resourceType, patternType, resourceName }) => `${resourceType} ${patternType} ${resourceName}`);
    const resources = [...byPattern.values()].flatMap((same) =>
      same[0] ? [{ ...patternFields(same[0]), acls: same.map(entryFields) }] : [],
    );
    return { ...outcomeOf(undefined), resources };
  },
  refuse: ({ errorCode, errorMessage }) => ({ errorCode, errorMessage, resources: [] }),
});
