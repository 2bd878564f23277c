import { describe, expect, test } from 'vitest';
import type { Acl } from '../../src/security/acl.ts';
import { Authorizer } from '../../src/security/authorizer.ts';

const who = { principal: 'User:alice', host: '10.0.0.1', operation: 'read' } as const;
const settings = { superUsers: new Set(['User:root']), allowsWithoutAcl: true };

describe.each(['topic', 'group', 'transactional-id'] as const)('a reserved %s', (resourceType) => {
  const question = { ...who, resourceType, resourceName: '__flotilla_x' };
  const rule = (name: string, permission: Acl['permission'] = 'allow'): Acl => {
    const patternType = /.\*$/.test(name) ? 'prefixed' : 'literal';
    return { ...who, host: '*', operation: 'all', permission, resourceType, patternType, resourceName: name.replace(/(?<=.)\*$/, '') };
  };
  const allows = (...acls: Acl[]) => new Authorizer(settings, acls).decide(question).allowed;

  test('is granted only by a rule with a reserved name, or to a super user', () => {
    expect(allows()).toBe(false);
    expect(allows(rule('*'), rule('_*'), rule('__flotilla*'))).toBe(false);
    for (const name of ['__flotilla_*', '__flotilla_x*', '__flotilla_x']) expect(allows(rule('*'), rule(name))).toBe(true);
    expect(new Authorizer(settings).decide({ ...question, principal: 'User:root' }).allowed).toBe(true);
    expect(new Authorizer(settings).decide({ ...question, resourceName: '__flotilla' }).allowed).toBe(true);
  });

  test('is denied by any rule', () => {
    for (const name of ['*', '_*', '__flotilla_x']) expect(allows(rule('__flotilla_*'), rule(name, 'deny'))).toBe(false);
  });
});
