import { expect, test } from 'vitest';
import { groupsIn, MAX_CLAIM_BYTES } from '../../../src/platform/tokens/groups-claim.ts';

test.each([
  ['groups', { groups: ['b', 'a', 'b'] }, ['a', 'b']],
  ['groups', { groups: 'Domain Users' }, ['Domain Users']],
  ['realm_access.roles', { realm_access: { roles: ['a'] } }, ['a']],
  ['https://example.com/groups', { 'https://example.com/groups': ['a'] }, ['a']],
  ['constructor.name', {}, []],
])('the claim %s of %j', (name, claims, groups) => {
  expect(groupsIn(claims, name)).toEqual(groups);
});

test.each([
  ['neither a name', { groups: ['a', { id: 1 }] }],
  ['only points', { _claim_names: { groups: 'src1' } }],
  ['more than', { groups: ['a'.repeat(MAX_CLAIM_BYTES)] }],
])('a list that cannot be read in full is refused: %s', (reason, claims) => {
  expect(groupsIn(claims, 'groups')).toEqual({ refused: expect.stringContaining(reason) });
});
