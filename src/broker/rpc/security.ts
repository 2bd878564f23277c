import { FlotillaError } from '../../base/errors.ts';
import { Security } from '../../gen/flotilla/v1/security_pb.ts';
import type { UnaryHandler } from '../../rpc/types.ts';
import { aclKey } from '../../security/acl.ts';
import { createAcls, deleteAcls, listAcls } from '../operations/security/acls.ts';
import { type ChangeBatch, orRefusal, type SecurityContext } from '../operations/security/change.ts';
import { checkAccess } from '../operations/security/check-access.ts';
import { importUsers } from '../operations/security/import-users.ts';
import { alterQuotas, listQuotas } from '../operations/security/quotas.ts';
import { alterUserGroup, listUserGroups } from '../operations/security/user-groups.ts';
import { alterUsers, listUsers, revokeUser } from '../operations/security/users.ts';
import { operationHandler } from './operation-handler.ts';
import {
  accessRequestFromWire,
  aclFromWire,
  filterFromWire,
  importedUserFromWire,
  quotaChangeFromWire,
  quotaToWire,
  userChangeFromWire,
} from './security-wire.ts';
import { decidedAt } from './wire.ts';

export function securityHandlers(context: SecurityContext): [string, UnaryHandler][] {
  const { broker } = context;
  const { method } = Security;
  return [
    operationHandler(broker, method.listUsers, (_request, { caller }) => ({
      users: listUsers(broker, caller).map(({ name, mechanisms }) => ({ name, mechanisms: [...mechanisms] })),
    })),
    operationHandler(broker, method.alterUsers, async ({ changes }, call) =>
      decidedAt(await alterUsers(context, call, batchOf(changes, userChangeFromWire))),
    ),
    operationHandler(broker, method.importUsers, async ({ users, replace, inherit, validateOnly }, call) => {
      const imported = await importUsers(context, call, { users: users.map(importedUserFromWire), replace, inherit, validateOnly });
      return { outcomes: imported.result, ...decidedAt(imported) };
    }),
    operationHandler(broker, method.revokeUser, async ({ name }, call) => decidedAt(await revokeUser(context, call, name))),
    operationHandler(broker, method.listUserGroups, (_request, { caller }) => ({ groups: listUserGroups(broker, caller) })),
    operationHandler(broker, method.alterUserGroup, async (change, call) => decidedAt(await alterUserGroup(context, call, change))),
    operationHandler(broker, method.listAcls, ({ filter }, { caller }) => {
      const selecting = filter === undefined ? {} : orRefusal(() => filterFromWire(filter));
      const acls = listAcls(broker, caller, selecting);
      const known = broker.authorizer.problems();
      const problems = acls.flatMap((acl, at) => {
        const found = known.size === 0 ? undefined : known.get(aclKey(acl));
        return found === undefined ? [] : [[at, found.problem] as const];
      });
      return { acls, problems: Object.fromEntries(problems) };
    }),
    operationHandler(broker, method.createAcls, async ({ acls, prepare }, call) =>
      decidedAt(await createAcls(context, call, { ...batchOf(acls, aclFromWire), prepare })),
    ),
    operationHandler(broker, method.deleteAcls, async ({ filters }, call) => {
      const changed = await deleteAcls(context, call, batchOf(filters, filterFromWire));
      const deleted = changed.result.flatMap((acls) => (acls instanceof FlotillaError ? [] : acls));
      return { deleted: [...new Map(deleted.map((acl) => [aclKey(acl), acl])).values()], ...decidedAt(changed) };
    }),
    operationHandler(broker, method.checkAccess, (request, { caller }) => {
      const accessRequest = orRefusal(() => accessRequestFromWire(request, caller));
      const { acl, group, ...answer } = checkAccess(broker, caller, accessRequest);
      return { ...answer, groupSource: group?.source ?? '', ...(acl && { acl }) };
    }),
    operationHandler(broker, method.listQuotas, (_request, { caller }) => ({ quotas: listQuotas(broker, caller).map(quotaToWire) })),
    operationHandler(broker, method.alterQuotas, async ({ changes }, call) =>
      decidedAt(await alterQuotas(context, call, batchOf(changes, quotaChangeFromWire))),
    ),
  ];
}

function batchOf<Wire, Item>(items: readonly Wire[], read: (item: Wire) => Item): ChangeBatch<Item> {
  return { items: items.map((item) => orRefusal(() => read(item))), allOrNothing: true };
}
