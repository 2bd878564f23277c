import { expect, test } from 'vitest';
import type { Acl } from '../../src/security/acl.ts';
import { aclProblemFinder } from '../../src/security/acl-problems.ts';

const problemOf = aclProblemFinder(['alice', 'bob', 'Bob'], new Set(['User:root']));
const usual: Acl = {
  principal: 'User:alice',
  permission: 'deny',
  operation: 'read',
  host: '*',
  resourceType: 'topic',
  resourceName: 'orders',
  patternType: 'literal',
};

test.each<[Partial<Acl>, RegExp]>([
  [{ principal: 'arn:aws:iam::1:role/shop' }, /User:arn:aws/],
  [{ principal: 'User:Alice' }, /spelled alice/],
  [{ principal: 'User: carol' }, /white space/],
  [{ principal: 'User:shop-*' }, /whole name/],
  [{ principal: 'User:CN=shop, OU=apps' }, /no space/],
  [{ principal: 'User:root' }, /super.users/],
  [{ resourceType: 'group', operation: 'write' }, /no operation write/],
  [{ resourceName: 'orders-*' }, /prefixed/],
  [{ resourceName: '*', patternType: 'prefixed' }, /part of the name/],
  [{ resourceName: '*-eu' }, /No topic has such a name/],
  [{ resourceName: 'orders-.+' }, /no pattern/],
  [{ resourceName: 'orders,refunds' }, /or list/],
  [{ resourceType: 'user', operation: 'create-tokens', resourceName: 'bob' }, /User:bob/],
])('%j has a problem', (change, problem) => {
  expect(problemOf({ ...usual, ...change })).toMatch(problem);
});

test.each<Partial<Acl>>([
  { principal: 'User:*', resourceName: '*' },
  { principal: 'User:bob' },
  { principal: 'User:system:serviceaccount:shop:default' },
  { principal: 'User:CN=shop,O=Shop\\, INC=1' },
  { principal: 'User:root', permission: 'allow' },
  { resourceName: ':.eu:common/money.proto', operation: 'all' },
])('%j has none', (change) => {
  expect(problemOf({ ...usual, ...change })).toBeUndefined();
});
