CREATE TABLE orders (id int PRIMARY KEY, item text NOT NULL, state text NOT NULL);

-- EventRouter's default columns.
CREATE TABLE outbox (
    id uuid PRIMARY KEY DEFAULT gen_random_uuid(),
    aggregatetype text NOT NULL,
    aggregateid text NOT NULL,
    type text NOT NULL,
    payload jsonb
);
