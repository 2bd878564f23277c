/** Reads the owner of a stored connector or query. */

/** The two fields in which a stored connector or query names the user whose rights it has. */
interface StoredOwners<Owner> {
  readonly owner: Owner;
  /** Where earlier releases stored the owner with its stamp. They left the stamp out of `owner`. */
  readonly stampedOwner?: Owner | undefined;
}

/**
 * Returns the owner of a stored connector or query, with its stamp (which lets a later revocation of the user be detected) if it has one.
 *
 * Some releases changed `owner` and left `stampedOwner` as it was, so `stampedOwner` is used only if both name the same principal.
 */
export function ownerIn<Owner extends { readonly principal: string }>({ owner, stampedOwner }: StoredOwners<Owner>): Owner {
  return stampedOwner?.principal === owner.principal ? stampedOwner : owner;
}
