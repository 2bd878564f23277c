-- Everyday expressions, by the sections of the chapter "Functions and Operators" of PostgreSQL's manual. Each is computed for every order.

-- # logic and comparisons
paid AND qty > 1; paid OR qty > 1; NOT paid; NOT (qty > 1 OR amount < 10); NULL OR paid; paid AND NULL; NOT paid IS NULL;
paid IS TRUE; paid IS NOT TRUE; paid IS FALSE; paid IS NOT FALSE; paid IS UNKNOWN; paid IS NOT UNKNOWN; qty > 1 IS NOT TRUE;
paid = true; paid <> false; paid > false; paid = 'true'; paid = 't'; (qty > 1) = paid;
qty = NULL; qty <> NULL; qty != 2; qty = 2.0; qty = '2'; '2' < qty; amount >= '12.5';
qty BETWEEN 1 AND 3; qty NOT BETWEEN 1 AND amount; qty BETWEEN SYMMETRIC 3 AND 1; qty BETWEEN NULL AND 2; status BETWEEN 'a' AND 'p';
qty IS DISTINCT FROM amount; status IS NOT DISTINCT FROM NULL; status IS DISTINCT FROM 'new';
qty IN (1, 2); qty NOT IN (1, 2); qty IN (1, NULL); qty NOT IN (1, NULL); qty IN (1, 2.5, amount); qty IN ('1', '2'); status NOT IN ('new', note);
status < 'a'; note > 'z'; NUM_NULLS(qty, status, paid); NUM_NONNULLS(qty, status);
(qty, status) = (1, 'new'); (qty, id) > (2, 10); (qty, status) <> (1, 'new'); (qty, status) IN ((1, 'new'), (2, 'paid'));

-- # conditional expressions
CASE WHEN paid THEN amount ELSE 0 END; CASE WHEN paid THEN 1 WHEN NOT paid THEN 0.5 END; CASE WHEN paid THEN amount::float8 ELSE 0 END;
CASE status WHEN 'new' THEN 1 WHEN NULL THEN 2 ELSE 3 END; CASE qty WHEN 1 THEN 'one' WHEN 2.0 THEN NULL ELSE status END;
CASE WHEN qty = 0 THEN NULL ELSE amount / qty END; CASE WHEN paid THEN created ELSE '2020-01-01' END; CASE WHEN NULL THEN 1 ELSE 2 END;
COALESCE(amount, 0); COALESCE(qty, amount, -0.5); COALESCE(status, note, 'none'); COALESCE(NULL, qty); COALESCE(paid, false); COALESCE(qty, '7');
COALESCE(shipped, created); COALESCE(shipped, TIMESTAMP '2030-01-01'); COALESCE(shipped, '2030-01-01') > created; COALESCE(id, 1 / (id - id));
NULLIF(qty, 0); NULLIF(note, ''); NULLIF(qty, amount); amount / NULLIF(qty, 0);
GREATEST(qty, amount); LEAST(qty, amount, 2); GREATEST(status, note); GREATEST(created, shipped); LEAST(qty, NULL); NULL;

-- # arithmetic
amount + qty; amount - 0.1; amount * qty; amount * 1.19; -amount; +amount; amount / 3; qty / 2; 100.0 * qty / 7; amount / qty; amount % 3; qty % -2;
0.1 + 0.2 = 0.3; amount + 0.2 = 0.3; 7 / 2; -7 / 2; -7 % 2; 7 / 2.0; 1.0 / 3; 1e3 / 7; .5 + 5.; 2 + 3 * 4 - 1; qty::int / 2; qty + '1';
qty ^ 2; 2 ^ 3 ^ 2; -2 ^ 2; 2 * 3 ^ 2; qty::int & 1; qty::int | 4; qty::int << 2; qty::int >> 1;
serial; serial + 1; serial * 10; serial % 10; serial = 9007199254740993; serial > 9007199254740992; serial::text; serial::bigint; serial::int;
30::bigint * 24 * 60 * 60 * 1000; 9223372036854775807 + qty::int; amount::float8 / qty::float8; amount::float8 * 0.1; 1 / qty::int; qty % 0;

-- # functions of numbers
ABS(amount); SIGN(amount); CEIL(amount); CEILING(amount); FLOOR(amount); FLOOR(amount / 10) * 10; TRUNC(amount); TRUNC(amount, 1); TRUNC(amount, -1);
ROUND(amount); ROUND(amount, 1); ROUND(amount, 2); ROUND(amount, -1); ROUND(amount / 3, 2); ROUND(-2.5); ROUND(9.99, 1); CEIL(9.5); ROUND(amount::float8);
ROUND(amount) / 2; FLOOR(amount) / 2; SIGN(amount) / 2; ROUND(qty::int) / 2; CEIL(qty::int) / 2; ABS(qty::int) / 2; ROUND(amount::float8) / 2;
MOD(qty, 2); MOD(amount, 0.3); DIV(amount, 2); POWER(qty, 2); POW(2, qty); POWER(amount, 2); POWER(amount, 0.5); SQRT(ABS(amount)); SQRT(amount); CBRT(amount);
EXP(qty); LN(amount); LOG(amount); LOG10(amount); LOG(2, amount); PI(); DEGREES(qty); RADIANS(amount); GCD(qty::int, 6); LCM(qty::int, 6);
SIN(qty); COS(qty); TAN(qty); ASIN(qty); ACOS(qty / 10); ATAN(qty); ATAN2(qty, 2); WIDTH_BUCKET(amount, 0, 100, 5); RANDOM() < 1;

-- # casts
amount::int; amount::integer; amount::bigint; amount::smallint; amount::int8; CAST(amount AS INT); amount::float8::int; (-2.5)::int; -amount::int;
amount::numeric; amount::decimal; amount::numeric(10, 1); amount::numeric(10); amount::decimal(3, 1); amount::numeric(10, 2)::text; amount::numeric(10, 2) / 3;
amount::float; amount::double precision; CAST(qty AS DOUBLE PRECISION) / 3; amount::float8::numeric; amount::float8::text; 1e20::float8::text;
amount::text; qty::varchar; CAST(qty AS CHARACTER VARYING); status::varchar(2); paid::text; paid::int; qty::int::boolean; NULL::int;
'12'::int; ' 12 '::int; '1.5'::int; '1.5'::numeric; '1e3'::float8; 'NaN'::float8; '-Infinity'::float8; note::int; note::numeric;
'yes'::boolean; 'off'::bool; '1'::boolean; 'on'::boolean; status::boolean; tags::text; '{1,2}'::int[]; scores::text[];

-- # text
status || note; status || '-' || qty; qty || status; 'x' || amount; 'is ' || paid; status || NULL; 'n' || qty + 1; 'on ' || created::date;
LOWER(status); UPPER(note); LOWER(note); INITCAP(note); LENGTH(note); CHAR_LENGTH(note); CHARACTER_LENGTH(note); OCTET_LENGTH(note); LENGTH(note) / 2;
CONCAT(status, qty, NULL, note); CONCAT(paid, amount); CONCAT_WS(', ', status, qty, note); CONCAT_WS(status, 'a', 'b'); FORMAT('%s has %s%%', status, qty);
SUBSTRING(note, 2); SUBSTRING(note, 2, 3); SUBSTRING(note, 0, 3); SUBSTRING(note, -1, 4); SUBSTRING(note, -2); SUBSTRING(note, 2, qty::int); SUBSTR(note, 3, 2);
SUBSTRING(note FROM 2 FOR 3); SUBSTRING(note FROM 3); SUBSTRING(note FOR 2); SUBSTRING(note FROM '[0-9]+'); SUBSTRING(note FROM '@(.*)$');
LEFT(note, 2); LEFT(note, -2); RIGHT(note, 2); RIGHT(note, -2); RIGHT(note, 0); LEFT(note, qty::int); REVERSE(note); REPEAT(status, qty::int);
TRIM(note); LTRIM(note); RTRIM(note); BTRIM(note, ' a'); LTRIM(note, 'ab'); TRIM(BOTH 'a' FROM note); TRIM(LEADING FROM note); TRIM(TRAILING 'dw' FROM status);
LPAD(qty::text, 3, '0'); LPAD(note, 4); RPAD(note, 12, 'xy'); LPAD(note, 5, ''); RPAD(note, -1, 'x');
POSITION('a' IN note); STRPOS(note, 'b'); STRPOS(note, ''); STARTS_WITH(note, 'a'); REPLACE(note, 'a', '$&'); REPLACE(note, '', 'x'); TRANSLATE(note, 'abc', 'X');
SPLIT_PART(note, '@', 2); SPLIT_PART(note, ',', -1); SPLIT_PART(note, '', 1); SPLIT_PART(note, ',', qty::int); OVERLAY(note PLACING '**' FROM 2 FOR 3);
ASCII(note); CHR(65 + qty::int); MD5(note); TO_HEX(id::int); 'it''s'; 'a\b'; E'a\tb'; QUOTE_LITERAL(status);

-- # patterns
note LIKE 'a%'; note NOT LIKE '%a%'; note LIKE '_ b'; note LIKE '%\%%'; note LIKE '%\_%'; note LIKE '%!%%' ESCAPE '!'; note LIKE '%'; note LIKE status;
status ILIKE 'P%'; status NOT ILIKE '%AID'; note ILIKE 'é%'; note LIKE '%' || qty || '%'; status LIKE ANY (ARRAY['n%', 'P%']); status ILIKE ANY (ARRAY['p%']);
status SIMILAR TO '(new|paid)'; note NOT SIMILAR TO '%[0-9]+%'; note ~ '^a'; note ~* '^A'; note !~ '\d'; note !~* 'B'; note ~ '^.*$'; note ~ '^\w+$';
note ~ '[[:digit:]]{2}'; note ~ '\ytwo\y'; note ~ '\btwo'; note ~ 'lines$'; REGEXP_LIKE(note, 'A', 'i'); REGEXP_COUNT(note, '[a-c]'); REGEXP_SUBSTR(note, '\d+');
REGEXP_REPLACE(note, '[a-z]', '*'); REGEXP_REPLACE(note, '[^a-z]', '', 'g'); REGEXP_REPLACE(note, 'A', '$1', 'gi'); REGEXP_REPLACE(note, '(\w+)@(\w+)', '\2 \1 \&');
REGEXP_REPLACE(note, '\s+', ' ', 'g'); REGEXP_MATCH(note, '(\w+)@(\w+)'); (REGEXP_MATCH(note, '\d+'))[1]; REGEXP_SPLIT_TO_ARRAY(note, '[, ]');
REGEXP_SUBSTR(status, 'p|pa|paid');

-- # times
created; due; created > '2024-03-10'; created >= '2024-03-10 07:00'; created < '2024-03-31 03:00:00+02'; created = '2024-03-31T01:00:00Z'; created < shipped;
created BETWEEN '2024-01-01' AND '2024-03-31 12:00:00'; created IN ('2024-03-31 01:00:00', '2024-01-01'); created > DATE '2024-03-01'; due < created; due = '2024-02-29';
created::date; created::time; created::timestamp; created::timestamptz; CAST(created AS TIMESTAMP WITH TIME ZONE); DATE(created); due::timestamp; due::text;
created::date::text; created::timestamp::text; created::timestamptz::text; created::date = '2024-03-31'; created::time > '12:00'; note::date; '2023-02-29'::date;
DATE '2024-02-29'; TIME '13:45'; TIMESTAMP '2024-02-29 13:45:00.5'; TIMESTAMPTZ '2024-02-29 13:45+05:30';
TIMESTAMP '2024-02-29 13:45+05:30'; created < NOW(); created > NOW() - INTERVAL '100 years'; due < CURRENT_DATE; CURRENT_TIMESTAMP = NOW(); NOW()::date - CURRENT_DATE;
created + INTERVAL '1 day'; created - INTERVAL '90 minutes'; created + INTERVAL '1 month'; created - INTERVAL '1 year 2 months 3 days 04:05:06'; created + '1 hour';
INTERVAL '1 week' + created; created + qty * INTERVAL '1 hour'; created + (qty || ' days')::interval; created + INTERVAL '3' DAY; created::time + INTERVAL '13 hours';
due + 1; due - 30; due + qty::int; due - DATE '2024-01-01'; due - created::date; (due - created::date) / 7; due + INTERVAL '1 month'; due + TIME '10:00';
MAKE_DATE(2024, qty::int, 1); MAKE_TIMESTAMP(2024, 2, 29, 1, 2, 3.5); MAKE_TIME(1, 2, 3); TO_TIMESTAMP(1700000000 + qty); TO_TIMESTAMP(1700000000123 / 1000.0);
(created, shipped) OVERLAPS (DATE '2024-01-01', DATE '2024-04-01');

-- # intervals
shipped - created; shipped - created > INTERVAL '1 day'; shipped - created < '36 hours'; (shipped - created)::text; -(shipped - created); (shipped - created) / 2;
INTERVAL '1.5 days'; INTERVAL '1.5 months'; INTERVAL '2h 30m'; INTERVAL '1 day ago'; INTERVAL 'P1Y2M3DT4H'; INTERVAL '-1 day +02:00'; INTERVAL '10'; '15 min'::interval;
INTERVAL '1 month' = INTERVAL '30 days'; INTERVAL '1 day' = INTERVAL '24 hours'; INTERVAL '1 month' * 0.5; INTERVAL '1 day' - INTERVAL '1 hour';
AGE(shipped, created); AGE(due, DATE '1990-05-31'); EXTRACT(YEAR FROM AGE(created, '2000-02-29')); JUSTIFY_HOURS(INTERVAL '50 hours'); MAKE_INTERVAL(days => qty::int);
EXTRACT(EPOCH FROM shipped - created); EXTRACT(EPOCH FROM shipped - created) / 3600; EXTRACT(DAY FROM shipped - created); EXTRACT(HOUR FROM shipped - created);
EXTRACT(EPOCH FROM INTERVAL '1 year 1 month'); DATE_TRUNC('hour', shipped - created);

-- # parts of times, and zones
EXTRACT(YEAR FROM created); EXTRACT(QUARTER FROM created); EXTRACT(MONTH FROM due); EXTRACT(WEEK FROM created); EXTRACT(ISOYEAR FROM created); EXTRACT(DAY FROM created);
EXTRACT(DOW FROM created); EXTRACT(ISODOW FROM created); EXTRACT(DOY FROM created); EXTRACT(HOUR FROM created) / 5; EXTRACT(MINUTE FROM created); EXTRACT('hour' FROM created);
EXTRACT(SECOND FROM created); EXTRACT(MILLISECONDS FROM created); EXTRACT(EPOCH FROM created); EXTRACT(EPOCH FROM due); EXTRACT(DECADE FROM due); EXTRACT(CENTURY FROM due);
DATE_PART('hour', created); DATE_PART('epoch', created); EXTRACT(HOUR FROM created::time);
DATE_TRUNC('second', created); DATE_TRUNC('minute', created); DATE_TRUNC('HOUR', created); DATE_TRUNC('day', created); DATE_TRUNC('week', created);
DATE_TRUNC('month', due); DATE_TRUNC('quarter', created); DATE_TRUNC('year', created); (DATE_TRUNC('month', created) + INTERVAL '1 month - 1 day')::date;
DATE_TRUNC('day', created, 'America/New_York'); DATE_TRUNC('hour', created, 'Asia/Kolkata'); DATE_TRUNC('hour', created, 'America/New_York');
DATE_BIN('15 minutes', created, '2001-01-01'); DATE_BIN(INTERVAL '7 days', created, TIMESTAMPTZ '2024-06-03');
created AT TIME ZONE 'Europe/Berlin'; created AT TIME ZONE 'UTC'; TIMEZONE('Asia/Tokyo', created); (created AT TIME ZONE 'America/Los_Angeles')::date;
EXTRACT(HOUR FROM created AT TIME ZONE 'America/New_York'); created AT TIME ZONE 'UTC' AT TIME ZONE 'Europe/Berlin'; created::timestamp AT TIME ZONE 'Europe/Berlin';
DATE_TRUNC('day', created AT TIME ZONE 'Europe/Berlin') AT TIME ZONE 'Europe/Berlin'; TIMESTAMP '2024-11-03 01:30' AT TIME ZONE 'America/New_York';
TIMESTAMP '2024-03-10 02:30' AT TIME ZONE 'America/New_York'; (due + INTERVAL '9 hours') AT TIME ZONE 'Asia/Tokyo'; due AT TIME ZONE 'Asia/Tokyo';
created AT TIME ZONE '+02:00'; created AT TIME ZONE 'UTC+2'; created AT TIME ZONE 'PST'; created AT TIME ZONE 'CET'; created AT TIME ZONE 'europe/paris';

-- # formatting
TO_CHAR(created, 'YYYY-MM-DD HH24:MI:SS.MS'); TO_CHAR(created, 'yyyy-mm'); TO_CHAR(created, 'Dy, DD Mon YY'); TO_CHAR(created, 'Day Month'); TO_CHAR(due, 'FMDay, FMDDth FMMonth');
TO_CHAR(created, 'HH12:MI AM'); TO_CHAR(created, 'IYYY-"W"IW'); TO_CHAR(created, 'YYYY "Q"Q D DDD WW'); TO_CHAR(shipped - created, 'HH24:MI');
TO_CHAR(amount, 'FM999,990.00'); TO_CHAR(amount, '9999.9'); TO_CHAR(qty, '000'); TO_NUMBER('1,234.5', '9,999.9');
TO_DATE('29/02/2024', 'DD/MM/YYYY'); TO_DATE('20240229', 'YYYYMMDD'); TO_DATE('5 Dec 2000', 'DD Mon YYYY'); TO_TIMESTAMP('2024-02-29 01:45 PM', 'YYYY-MM-DD HH12:MI AM');

-- # arrays
tags; scores; tags[1]; tags[0]; tags[9]; tags[ABS(qty)]; scores[1] + 1; tags[1:2]; ARRAY[qty, 1.5]; ARRAY[1, 2.5]; ARRAY[status, NULL]; tags = ARRAY['a']; tags = '{}';
'a' = ANY (tags); 'a' <> ALL (tags); qty > ALL (scores); qty < SOME (scores); qty = ANY (ARRAY[1, 2]); status = ANY ('{new,paid}');
tags @> ARRAY['a']; tags <@ ARRAY['a', 'b']; tags && ARRAY['b', 'c']; tags || ARRAY['z']; tags || status; COALESCE(tags, ARRAY[]::text[]);
CARDINALITY(tags); ARRAY_LENGTH(tags, 1); ARRAY_POSITION(tags, 'b'); ARRAY_APPEND(tags, 'z'); ARRAY_PREPEND('z', tags); ARRAY_CAT(tags, tags);
ARRAY_REMOVE(tags, 'a'); ARRAY_REMOVE(tags, NULL); ARRAY_TO_STRING(tags, ','); ARRAY_TO_STRING(scores, ',', '?'); STRING_TO_ARRAY(note, ','); (STRING_TO_ARRAY(note, '@'))[2];

-- # JSON
address->>'city'; address->'city'; address->'geo'->>'lat'; (address->'geo'->>'lat')::numeric + 1; address->>'zipCode'; address->>'zipcode'; address->>'floor';
address->>'city' = 'Oslo'; address->>'city' || '!'; address->>'city' IS NULL; address IS NULL; address #>> '{geo,lat}'; address->>'geo'; address ? 'city';
address @> '{"city": "Oslo"}'; items->0->>'sku'; items->-1->>'count'; (items->0->'count')::int; JSONB_ARRAY_LENGTH(items); JSONB_EXTRACT_PATH_TEXT(address, 'geo', 'lat');
extra->>'a'; extra->>0; extra->'a'->>'b'; JSONB_TYPEOF(extra); '{"a": [1, 2.5]}'::jsonb->'a'->>1; '{"a": "x"}'::json->>'a';
JSONB_BUILD_OBJECT('id', id, 'status', status); JSON_BUILD_ARRAY(qty, paid); TO_JSONB(tags);

-- # names, and fields that the sample lacks or has with several types
customerId; "customerId"; orders."customerId"; orders.qty; QTY; size; minutes + 1; "unit price"; e; "E"; address.city; orders.address.city; address.geo.lat * 2;
coupon; coupon = 'SPRING'; LOWER(coupon); coupon || '!'; coupon IS NULL; coupon LIKE 'S%'; COALESCE(coupon, 'none'); COALESCE(coupon, status); coupon IN ('SPRING', 'x');
discount; discount > 5; discount + 1; discount / 2; amount - COALESCE(discount, 0); ROUND(discount); ABS(discount); -discount; discount::int; discount * discount;
discount IN (5, 10); discount BETWEEN 1 AND 9; discount > '5'; GREATEST(discount, 3); NULLIF(discount, 5); CASE WHEN gift THEN discount ELSE 0 END; NOT gift; gift IS TRUE;
cancelled > created; cancelled::date; DATE_TRUNC('day', cancelled); cancelled + INTERVAL '1 day'; cancelled - created; cancelled >= '2024-03-31 02:00'; address.floor + 1;
code::text; code = '7'; code::numeric; code || ''; LENGTH(code); code IS NULL; code LIKE '7%';

-- # guessed times among other values
NULLIF(created, '2024-03-31 01:00'); GREATEST(created, '2024-03-01 06:00'); LEAST(due, created); COALESCE(due, created); COALESCE(due, '2024-01-01') + 1;
CASE WHEN paid THEN due ELSE created END; CASE created WHEN '2024-03-31 01:00' THEN 1 END; CASE WHEN paid THEN '2024-03-01' ELSE created END < '2024-03-01 06:00';
created = ANY (ARRAY[shipped, cancelled]); ARRAY_POSITION(ARRAY[shipped], created); ARRAY[created] = ARRAY[shipped]; ARRAY[created] && ARRAY[shipped];
(created, id) > ('2024-03-31 01:00', 20); created IS DISTINCT FROM '2024-01-01'; created - '2024-01-01'; due - '2024-01-01'; created - due; due IN (created, shipped);
created > '2024-3-1';
created >= '2024-03-31 01:00:00 UTC'; created > '2024-03-31 1:00'; created <= '2023-12-31 23:59:59.999999'; due = '2024-02-29 10:00'; due > '2024-2-1';
created::timestamptz(0); created::timestamp(3) without time zone; created::time - TIME '01:00'; (created::time)::text; TO_JSONB(created::timestamptz);
COALESCE(created::timestamp, shipped) AT TIME ZONE 'Asia/Tokyo'; DATE_TRUNC('day', due) AT TIME ZONE 'Asia/Tokyo'; CAST(created AS TIMESTAMP) AT TIME ZONE 'Asia/Tokyo';
(CASE WHEN paid THEN created::timestamp END + INTERVAL '1 day') AT TIME ZONE 'Asia/Tokyo'; MAKE_TIMESTAMP(2024, 1, 1, 0, 0, 0) AT TIME ZONE 'Asia/Tokyo';
created AT TIME ZONE INTERVAL '-08:00'; created AT TIME ZONE ('Europe/' || NULLIF(address.city, 'Lima')); created AT TIME ZONE 'BST';
TO_TIMESTAMP("E" / 1000)::date; TIMESTAMP 'epoch' + "E" * INTERVAL '1 millisecond'; TO_TIMESTAMP(FLOOR(EXTRACT(EPOCH FROM created) / 300) * 300);
GREATEST(shipped - created, INTERVAL '0'); COALESCE(shipped - created, '1 day'); shipped - created BETWEEN '1 hour' AND '60 days'; minutes * INTERVAL '1 min' / 2;
TO_CHAR(created AT TIME ZONE 'Asia/Tokyo', 'YYYY-MM-DD"T"HH24:MI'); TO_CHAR(created, 'HH:MI:SS TZ OF'); created::date - EXTRACT(DOW FROM created)::int;

-- # numbers of several types
ROUND(amount, 2)::text; '$' || ROUND(amount / 3, 2); CONCAT(ROUND(100.0 * qty / 8, 1), '%'); TRUNC(amount, 1) || ''; 1.50::text; "unit price"::text;
"unit price" + 1; "unit price" * "unit price"; "unit price" % 7; serial - 0.5; serial::float8; ROUND(serial, -1); FLOOR(serial / 2); serial IN (9007199254740993, 1);
amount = 0.1::float8; amount IN (0.1, 12.50); qty::int IN (1.5, 2); qty::int = 1.0; qty::int BETWEEN 0.5 AND 2.5; COALESCE(qty::int, 0.5) / 2; NULLIF(qty::int, 0.0) / 2;
CASE WHEN paid THEN 1 ELSE 2.5 END / 2; GREATEST(qty::int, 1) / 2; POWER(qty::int, 2) / 2; 2 ^ -1; 10 ^ 20; MOD(qty::int, 3) / 2; DIV(7, 2) / 2; TRUNC(7) / 2;
qty::int * 2147483647; qty::int + 2147483648; ABS((-2147483648)::int); 1e308::float8 * qty; 0 ^ qty; 1 / 3 * 3.0; 5 % 2.5; 1 - -qty; qty*-1; qty<-1; qty>=-1;
(amount * 100)::int; (amount::float8 * 100)::numeric(10, 0); amount::float8::numeric(10, 2); ROUND((amount::float8 / 3)::numeric, 2); amount::numeric(6, 2) * 1.19;
CEIL(amount::numeric(6, 2)); (amount::numeric(6, 2) * 2)::text; CAST(amount AS DECIMAL) / 2; CAST(qty AS FLOAT) / 2; CAST(status AS VARCHAR(3));

-- # texts, arrays and JSON together
status || 1 + 2 = 'new3'; NOT status LIKE 'p%' AND paid; status || note IS NULL; qty BETWEEN 1 AND 2 = paid; note LIKE '%\\%'; note ~ '\.com$'; note ~ '(?i)ÉT'; note ~ '(.)\1';
status NOT LIKE ALL (ARRAY['p%', NULL]); UPPER('straße'); TRIM(E' \t' FROM note); FORMAT('%5s|%-5s|%L', qty, status, note); status COLLATE "C" < 'a';
SUBSTRING(note, STRPOS(note, '@') + 1); NULLIF(REGEXP_REPLACE(note, '\D', '', 'g'), '')::int; CASE WHEN note ~ '^\d+$' THEN note::int END; CONCAT(tags, due); size = '42';
tags[ARRAY_LENGTH(tags, 1)]; tags[2:]; tags[:1]; scores @> ARRAY[1]::numeric[]; scores || 4.5; tags @> '{a}'; tags || '{z}'; tags <> '{}';
1 = ANY (scores); NOT ('z' = ANY (tags)); ARRAY_REMOVE(scores, 1); ARRAY_REMOVE(scores, 0.5); ARRAY[ARRAY[1, 2], ARRAY[3, 4]]::text; STRING_TO_ARRAY('1,2', ',')::int[];
address->'city' IS NULL; address->'city' = '"Oslo"'; (address->'city')::text; address->'geo'->'lat' > '50'; address::jsonb - 'geo'; JSONB_TYPEOF(address->'city');
address::text::jsonb; TO_JSONB(address); JSONB_BUILD_OBJECT('to', address, 'items', items); COALESCE(address, '{}')->>'city'; items @> '[{"sku": "a"}]';
(CASE WHEN paid THEN address END)->>'zipCode'; address->>LOWER('CITY'); address->>'city' IN ('Oslo', 'Rome'); items #> '{0}'; extra ? 'a'; extra #>> '{}'; TO_JSONB(extra);
code IN ('7', 'A7'); code > '2'; code <> size; COALESCE(code, 'none'); UPPER(code); NULLIF(code, '7'); CONCAT(code, '!'); GREATEST(code, '2'); code = ANY (ARRAY['7']);

-- # expressions that the manual does not list
/* optional */ qty ISNULL;
/* optional */ qty NOTNULL;
/* optional */ qty::real;
/* optional */ TIMESTAMP WITH TIME ZONE '2024-07-01 12:00 Europe/Paris';
/* optional */ created > '20240301';
/* optional */ created > '2024/03/01';
/* optional */ created > 'March 1, 2024';
/* optional */ created < 'now';
/* optional */ created > 'epoch';
/* optional */ due < 'today';
/* optional */ created < 'infinity';
/* optional */ created::time(0);
/* optional */ created AT TIME ZONE 'IST';
/* optional */ CAST(status AS CHAR(2));
/* optional */ $$it's$$;
/* optional */ tags @> ARRAY[NULL]::text[];
/* optional */ address['city'];
/* optional */ address = '{}';
