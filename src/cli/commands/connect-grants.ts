/**
 * `flotilla connect grants` and `set-owner`: show the secrets, paths and cloud identities that connectors use, and change a connector's
 * owner.
 */

import { printable } from '../../base/format-value.ts';
import type { GrantBasis, GrantList } from '../../contracts/connect-grants.ts';
import { type ApiOptions, ConnectApi, pathOf } from '../connectors/api.ts';
import { showOutcome, type WaitOptions } from '../connectors/outcome.ts';
import { table } from '../output/table.ts';
import type { Session } from '../session.ts';

/**
 * The reasons for allowing a connector's owner to use a secret, path or cloud identity that an ACL should replace. `kept`: the
 * owner used it before it needed a grant. `open`: a worker's setting has opened the placeholders to all.
 */
const PROVISIONAL: readonly GrantBasis[] = ['kept', 'open'];

export async function setOwner(session: Session, name: string, owner: string, options: WaitOptions): Promise<void> {
  const api = await ConnectApi.of(session, options);
  await api.call('PUT', pathOf(name, '/owner'), { owner });
  await showOutcome(session, api, { name, action: 'changed' }, options);
}

export async function showGrants(session: Session, options: ApiOptions & { readonly dropKept?: boolean }): Promise<void> {
  const api = await ConnectApi.of(session, options);
  if (options.dropKept === true) await api.call('DELETE', '/admin/grants/kept');
  const list = await api.call<GrantList>('GET', '/admin/grants');
  if (session.json) return session.out.json(list);
  if (!list.enforced) return session.note('Connectors need no grants in this cluster. Grants take an authorizer.');
  const rows = list.uses.map(({ owner, connector, operation, type, name, basis }) =>
    [owner, connector, operation, `${type}:${name}`, basis].map(printable),
  );
  if (rows.length === 0) session.note('No connector uses a secret, a path or a cloud identity.');
  else await session.out.line(table(['OWNER', 'CONNECTOR', 'OPERATION', 'RESOURCE', 'BASIS'], rows, session.colour));
  const commands = new Set(list.uses.flatMap(({ basis, command }) => (PROVISIONAL.includes(basis) && command) || []));
  if (commands.size > 0) {
    await session.out.line('\nThese commands grant what is kept or open. Leave out what an owner should not have.');
    for (const command of commands) await session.out.line(printable(command));
  }
  if (list.open_placeholders)
    session.note('Placeholders are open to all owners. To close them, start a worker with flotilla.connect.open.placeholders=false.');
}
