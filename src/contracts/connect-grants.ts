/**
 * The response of a worker's `GET /admin/grants`. It lists the secrets, paths and cloud identities that connectors use, and why their
 * owners may use them.
 */

/**
 * Why a connector's owner may use a secret, a path or a cloud identity.
 * - `super-user`, `acl`: the owner is a super user, or an ACL grants the use.
 * - `kept`: the owner already used it before grants were enforced.
 * - `open`: the cluster lets everyone use secret placeholders and cloud identities.
 * - `unclaimed`: it is a path that nobody else has claimed.
 * - `refused`: the owner may not use it.
 */
export type GrantBasis = 'super-user' | 'acl' | 'kept' | 'open' | 'unclaimed' | 'refused';

/** One use of a secret, a path or a cloud identity by a connector's owner. */
export interface ListedUse {
  readonly owner: string;
  /** The connector that uses it. If the basis is `kept`, the owner keeps the right even after this connector is deleted. */
  readonly connector: string;
  readonly type: 'secret' | 'path' | 'cloud-identity';
  readonly operation: 'read' | 'write';
  readonly name: string;
  readonly basis: GrantBasis;
  /** The CLI command that grants this use. Absent if the name contains a `*`. */
  readonly command?: string | undefined;
}

/** The secrets, paths and cloud identities that the connectors use, each with the reason why it is allowed or refused. */
export interface GrantList {
  /** True if grants are enforced. It is false without an authorizer, and `uses` is then empty. */
  readonly enforced: boolean;
  /** True if the cluster lets everyone use secret placeholders and cloud identities without a grant. */
  readonly open_placeholders: boolean;
  readonly uses: readonly ListedUse[];
}
