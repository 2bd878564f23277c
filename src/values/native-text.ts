/** The parameters of a Connect schema by which a source says how its database compares a text. SQL reads them. */

/** How a database compares the texts of a column. Without any member, they compare by their code points. */
export interface NativeText {
  /** The database's type, if it has its own equality or order, such as `enum`, `uuid`, `citext` or `int4range`. */
  readonly type?: string | undefined;
  /** The labels of an enum or a set, in their order. */
  readonly labels?: readonly string[] | undefined;
  /**
   * One of `mysql:NAME`, `postgresql:LOCALE` and `nondeterministic:LOCALE`. The name is empty if it is not known. In SQL, `C` stands for
   * `COLLATE "C"`.
   */
  readonly collation?: string | undefined;
}

export const NATIVE_PARAMETERS = { type: '__flotilla.type', labels: '__flotilla.labels', collation: '__flotilla.collation' } as const;

/** Returns the parameters that describe a text. Put them only into the schemas of values, because they would change the bytes of a key. */
export function nativeParameters({ type, labels, collation }: NativeText): Record<string, string> {
  return {
    ...(type !== undefined && { [NATIVE_PARAMETERS.type]: type }),
    ...(labels !== undefined && { [NATIVE_PARAMETERS.labels]: JSON.stringify(labels) }),
    ...(collation !== undefined && { [NATIVE_PARAMETERS.collation]: collation }),
  };
}
