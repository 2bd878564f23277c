/** How a connector or a query stores its owner. */

/** The two fields in which a stored connector or query names the user whose rights it has. */
interface StoredOwners<Owner> {
  readonly owner: Owner;
  /** The owner together with a stamp of the login, which lets a later revocation of the user be detected. */
  readonly stampedOwner?: Owner | undefined;
}

/**
 * Returns the owner of a stored connector or query, with its stamp (which lets a later revocation of the user be detected) if it has one.
 *
 * Older workers refuse an `owner` that has a stamp, so the stamped owner is stored separately in `stampedOwner`. An older worker may change
 * `owner` and leave `stampedOwner` as it was, so `stampedOwner` is used only if both name the same principal.
 */
export function ownerIn<Owner extends { readonly principal: string }>({ owner, stampedOwner }: StoredOwners<Owner>): Owner {
  return stampedOwner?.principal === owner.principal ? stampedOwner : owner;
}
