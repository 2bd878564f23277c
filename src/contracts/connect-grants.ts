/** The answer to a worker's `GET /admin/grants`. */

/**
 * Why an owner may use something. `kept`: it did so before grants applied. `open`: only because placeholders are open. `unclaimed`: it is
 * a path that nobody else has claimed.
 */
export type GrantBasis = 'super-user' | 'acl' | 'kept' | 'open' | 'unclaimed' | 'refused';

export interface ListedUse {
  readonly owner: string;
  /** The owner of a kept use still has it when this connector is gone. */
  readonly connector: string;
  readonly type: 'secret' | 'path' | 'cloud-identity';
  readonly operation: 'read' | 'write';
  readonly name: string;
  readonly basis: GrantBasis;
  /** The command that grants it. Absent if the name has a `*`. */
  readonly command?: string | undefined;
}

export interface GrantList {
  /** False without an authorizer, and below feature level 13. `uses` is then empty. */
  readonly enforced: boolean;
  readonly open_placeholders: boolean;
  readonly uses: readonly ListedUse[];
}
