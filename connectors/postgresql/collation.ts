/** Reads a column's collation from the catalogs. */

/** What the catalogs say about the collation of a column, or else of its database. */
export interface Collation {
  readonly locale: string;
  readonly isDeterministic: boolean;
  /** Whether the column's type has a collation. */
  readonly isOwn: boolean;
  /** The locale that decides what `lower` does in a `citext`. */
  readonly caseLocale: string;
}

/** The SQL expression for the {@link Collation} of the column `a` of `pg_attribute`. The locale's column has a name for each release. */
export const COLLATION = `(
  SELECT json_build_object(
    'locale', CASE WHEN collprovider = 'd' THEN coalesce(own_locale, datcollate::text)
      ELSE coalesce(to_jsonb(c) ->> 'colllocale', to_jsonb(c) ->> 'colliculocale', collcollate::text) END,
    'isDeterministic', collisdeterministic, 'isOwn', a.attcollation <> 0, 'caseLocale', coalesce(own_locale, datctype::text))
  FROM pg_collation c, pg_database d, coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale') own_locale
  WHERE c.oid = coalesce(nullif(a.attcollation, 0), 100) AND datname = current_database())`;
