/** DeleteAcls: deletes the ACLs that the filters select, and returns them. */
import { FlotillaError } from '../../base/errors.ts';
import { deleteAcls as remove } from '../../broker/operations/security/acls.ts';
import { orRefusal } from '../../broker/operations/security/change.ts';
import { defineApi } from '../api.ts';
import { outcomeOf } from '../errors.ts';
import { aclFilter, checkAuthorizer, entryFields, filterOf, patternFields } from '../security/acls.ts';
import { int8, int16, int32, string } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

const acl = struct({
  errorCode: int16,
  errorMessage: nullable(string),
  resourceType: int8,
  resourceName: string,
  patternType: int8,
  principal: string,
  host: string,
  operation: int8,
  permissionType: int8,
});

export const deleteAcls = defineApi({
  key: 31,
  name: 'DeleteAcls',
  versions: [1, 3],
  flexibleSince: 2,
  request: struct({ filters: array(aclFilter) }),
  response: struct({
    throttleTimeMs: from(0, int32),
    filterResults: array(struct({ errorCode: int16, errorMessage: nullable(string), matchingAcls: array(acl) })),
  }),
  handle: async ({ filters }, call) => {
    checkAuthorizer(call);
    const items = filters.map((filter) => orRefusal(() => filterOf(filter)));
    const { result } = await remove(call.operations, call, { items, allOrNothing: false });
    const done = outcomeOf(undefined);
    const filterResults = result.map((deleted) =>
      deleted instanceof FlotillaError
        ? { ...outcomeOf(deleted), matchingAcls: [] }
        : { ...done, matchingAcls: deleted.map((each) => ({ ...done, ...patternFields(each), ...entryFields(each) })) },
    );
    return { filterResults };
  },
  refuse: ({ errorCode, errorMessage }, { filters }) => ({
    filterResults: filters.map(() => ({ errorCode, errorMessage, matchingAcls: [] })),
  }),
});
