/** DescribeUserScramCredentials: the mechanisms and iterations of users, never a salt or a key. */
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import { duplicateKeys } from '../../broker/operations/security/change.ts';
import { listUsers, noSuchUser } from '../../broker/operations/security/users.ts';
import { kafkaNumbers } from '../../security/kafka-numbers.ts';
import { defineApi } from '../api.ts';
import { NO_ERROR, outcomeOf } from '../errors.ts';
import { int8, int16, int32, string } from '../wire/primitives.ts';
import { array, from, nullable, struct } from '../wire/schema.ts';

export const describeUserScramCredentials = defineApi({
  key: 50,
  name: 'DescribeUserScramCredentials',
  versions: [0, 0],
  flexibleSince: 0,
  request: struct({ users: nullable(array(struct({ name: string }))) }),
  response: struct({
    throttleTimeMs: from(0, int32),
    errorCode: int16,
    errorMessage: nullable(string),
    results: array(
      struct({
        user: string,
        errorCode: int16,
        errorMessage: nullable(string),
        credentialInfos: array(struct({ mechanism: int8, iterations: int32 })),
      }),
    ),
  }),
  handle: ({ users }, { operations, caller }) => {
    const known = new Map(listUsers(operations.broker, caller).map(({ name, mechanisms }) => [name, mechanisms]));
    const names = users?.length ? users.map(({ name }) => name) : [...known.keys()];
    const doubled = duplicateKeys(names, (name) => name);
    const results = [...new Set(names)].map((user) => {
      const mechanisms = known.get(user);
      if (doubled.has(user) || mechanisms === undefined)
        return { user, ...outcomeOf(doubled.has(user) ? duplicateUserError(user) : noSuchUser(user)), credentialInfos: [] };
      const credentialInfos = mechanisms.map((each) => ({ ...each, mechanism: kafkaNumbers.mechanism.numberOf(each.mechanism) }));
      return { user, ...outcomeOf(undefined), credentialInfos };
    });
    return { errorCode: NO_ERROR, errorMessage: '', results };
  },
  refuse: ({ errorCode, errorMessage }, { users }) => ({
    errorCode,
    errorMessage,
    results: (users ?? []).map(({ name: user }) => ({ user, errorCode, errorMessage, credentialInfos: [] })),
  }),
});

function duplicateUserError(user: string): FlotillaError {
  return new FlotillaError('DUPLICATE_RESOURCE', `The request names user ${quoted(user)} twice. Name it once.`);
}
