-- The shop's database, for PostgreSQL.

CREATE TABLE customers (
  id serial PRIMARY KEY,
  name text NOT NULL,
  city text NOT NULL
);

CREATE TABLE orders (
  id serial PRIMARY KEY,
  customer_id integer NOT NULL REFERENCES customers ON DELETE CASCADE,
  amount numeric(10, 2) NOT NULL,
  status text NOT NULL
);

CREATE FUNCTION any_city() RETURNS text RETURN (
  ARRAY['Accra', 'Bogotá', 'Cairo', 'Delhi', 'Hanoi', 'Kraków', 'Lagos', 'Lima', 'Oslo', 'Perth', 'Seoul', 'Tunis']
)[1 + floor(random() * 12)];

-- Makes random changes, each in a transaction of its own.
CREATE PROCEDURE traffic(changes integer, pause_seconds real) LANGUAGE plpgsql AS $$
DECLARE
  dice real;
  a_customer integer;
  an_order integer;
BEGIN
  FOR change IN 1..changes LOOP
    dice := random();
    a_customer := (SELECT id FROM customers ORDER BY random() LIMIT 1);
    an_order := (SELECT id FROM orders ORDER BY random() LIMIT 1);
    CASE
      WHEN dice < 0.06 OR a_customer IS NULL THEN
        INSERT INTO customers (name, city) VALUES ('Customer ' || floor(random() * 1000), any_city());
      WHEN dice < 0.08 THEN DELETE FROM customers WHERE id = a_customer;
      WHEN dice < 0.15 THEN UPDATE customers SET city = any_city() WHERE id = a_customer;
      WHEN dice < 0.70 THEN INSERT INTO orders (customer_id, amount, status) VALUES (a_customer, 1 + random() * 99, 'placed');
      WHEN dice < 0.80 THEN UPDATE orders SET amount = 1 + random() * 99 WHERE id = an_order;
      WHEN dice < 0.85 THEN UPDATE orders SET customer_id = a_customer WHERE id = an_order;
      WHEN dice < 0.92 THEN UPDATE orders SET status = 'cancelled' WHERE id = an_order;
      ELSE DELETE FROM orders WHERE id = an_order;
    END CASE;
    COMMIT;
    PERFORM pg_sleep(pause_seconds);
  END LOOP;
END
$$;

-- The connector finds these rows in its snapshot.
CALL traffic(500, 0);
