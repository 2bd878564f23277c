import { expect, test } from 'vitest';
import type { AclFilter } from '../../src/security/acl.ts';
import { selectsAcl } from '../../src/security/acl-filter.ts';
import { acl } from '../metadata/security-examples.ts';

const acls = {
  literal: acl(),
  star: acl({ resourceName: '*', principal: 'User:*' }),
  prefix: acl({ resourceName: 'ord', patternType: 'prefixed', operation: 'all' }),
  whole: acl({ patternType: 'prefixed', permission: 'deny' }),
  starPrefix: acl({ resourceName: '*', patternType: 'prefixed' }),
  group: acl({ resourceType: 'group', host: '::1' }),
};

test.each<[AclFilter, string]>([
  [{}, 'literal star prefix whole starPrefix group'],
  [{ resourceName: 'orders' }, 'literal whole group'],
  [{ resourceType: 'topic', resourceName: 'orders', patternType: 'literal' }, 'literal'],
  [{ resourceType: 'topic', resourceName: 'orders', patternType: 'match' }, 'literal star prefix whole'],
  [{ resourceName: 'or', patternType: 'match' }, 'star'],
  [{ resourceName: 'orders', patternType: 'prefixed' }, 'whole'],
  [{ resourceType: 'group', patternType: 'match' }, 'group'],
  [{ resourceName: '' }, ''],
  [{ resourceName: '*' }, 'star starPrefix'],
  [{ principal: 'User:*' }, 'star'],
  [{ operation: 'all' }, 'prefix'],
  [{ permission: 'deny' }, 'whole'],
  [{ host: '0:0:0:0:0:0:0:1' }, 'group'],
  [{ host: '10.0.0.1' }, ''],
])('the filter %j selects: %s', (filter, selected) => {
  expect(
    Object.entries(acls)
      .flatMap(([name, each]) => (selectsAcl(filter, each) ? [name] : []))
      .join(' '),
  ).toBe(selected);
});
