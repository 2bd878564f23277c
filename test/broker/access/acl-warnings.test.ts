/** The cached list of ACLs without effect follows both the ACLs and the users. */
import { expect, it } from 'vitest';
import { BrokerAuthorizer } from '../../../src/broker/access/authorization/broker-authorizer.ts';
import type { Acl } from '../../../src/security/acl.ts';
import { LoginRig } from './login-rig.ts';

const aclOf = (principal: string): Acl => ({
  resourceType: 'topic',
  resourceName: 'orders',
  patternType: 'literal',
  principal,
  host: '*',
  operation: 'read',
  permission: 'allow',
});

it('the problems are found again when only the ACLs change, and when only the users change', async () => {
  const rig = new LoginRig();
  const rights = new BrokerAuthorizer({
    security: rig.config.security,
    metadata: rig.metadata,
    environment: rig.environment,
    audit: { access() {} },
  });
  const principals = () => Array.from(rights.problems().values(), ({ acl }) => acl.principal);
  await rig.setUser('alice', 'secret');
  expect(principals()).toEqual([]);
  rig.apply({ type: 'addAcl', acl: aclOf('User:Alice') });
  expect(principals()).toEqual(['User:Alice']);
  await rig.setUser('Alice', 'secret');
  expect(principals()).toEqual([]);
});
