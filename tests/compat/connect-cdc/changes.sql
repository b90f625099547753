-- The streamed changes. Both connectors look columns up in the current catalog, so they catch up at each "-- wait".
INSERT INTO customers VALUES (4, 'Dan', 'dan@example.com', 'a long note', NULL);
BEGIN;
UPDATE customers SET name = 'Anna' WHERE id = 1;
UPDATE customers SET id = 20 WHERE id = 2;
DELETE FROM customers WHERE id = 3;
INSERT INTO full_rows VALUES (1, 'a', 1, 1), (2, 'b', 2, 2);
SELECT pg_logical_emit_message(true, 'audit', 'inside');
COMMIT;
SELECT pg_logical_emit_message(false, 'note', 'outside');
COPY customers (id, name) FROM STDIN WITH CSV;
5,Eve
6,Fay
7,Gus
\.
UPDATE full_rows SET c = 5 WHERE a = 1;
UPDATE full_rows SET hidden = 5 WHERE a = 1;
UPDATE full_rows SET a = 3 WHERE a = 2;
DELETE FROM full_rows WHERE a = 1;
INSERT INTO keyless VALUES (1, 'a');
UPDATE keyless SET a = 2;
DELETE FROM keyless;
UPDATE indexed SET b = 'b';
UPDATE indexed SET a = 2;
DELETE FROM indexed;
INSERT INTO only_unique VALUES (1, 'one');
SELECT insert_values(2);
INSERT INTO extremes SELECT id + 10, d, t, ts, ts3, tstz FROM extremes;
INSERT INTO shapes TABLE shapes;
DELETE FROM required WHERE id = 1;
DELETE FROM defaults WHERE id = md5('1')::uuid;
INSERT INTO toasted SELECT
     generate_series(1, 2), 1, repeat('t', 2000), repeat('d', 40)::bytea, to_jsonb(repeat('j', 40)), ARRAY[repeat('a', 40)], '{1,2,3,4,5}', '{1,2,3}',
     ARRAY[md5('1'), md5('2')]::uuid[], hstore('k', repeat('v', 40)), array_fill(date '2020-01-02', '{9}');
-- Klamm would read the arrays of numbers from the table if the row were still there.
BEGIN;
UPDATE toasted SET n = 2 WHERE id = 2;
DELETE FROM toasted WHERE id = 2;
COMMIT;
INSERT INTO parts VALUES (2, 'low');
UPDATE parts SET id = 12 WHERE id = 2;
UPDATE "My Shop"."1st order-ítem's" SET "2 größe_x" = 'b';
TRUNCATE full_rows, keyless;
-- wait
ALTER TABLE toasted REPLICA IDENTITY FULL;
UPDATE toasted SET n = 3;
ALTER TABLE customers ADD born date NOT NULL DEFAULT '2000-01-01', DROP note, ALTER tier TYPE bigint;
INSERT INTO customers VALUES (8, 'Hal');
CREATE TYPE size AS ENUM ('s', 'm');
CREATE TABLE late (id int PRIMARY KEY, s size);
SELECT pg_replication_origin_create('east');
SELECT pg_replication_origin_session_setup('east');
BEGIN;
SELECT pg_replication_origin_xact_setup('0/ABC', now());
INSERT INTO late VALUES (1, 'm');
COMMIT;
SELECT pg_replication_origin_session_reset();
SELECT pg_replication_origin_drop('east');
