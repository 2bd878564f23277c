/** How a connector or a query stores its owner. */

interface Owned<Owner> {
  readonly owner: Owner;
  readonly stampedOwner?: Owner | undefined;
}

/** Older workers refuse an owner with a stamp, so that is stored beside it. They may also replace the one and keep the other. */
export function ownerIn<Owner extends { readonly principal: string }>({ owner, stampedOwner }: Owned<Owner>): Owner {
  return stampedOwner?.principal === owner.principal ? stampedOwner : owner;
}
