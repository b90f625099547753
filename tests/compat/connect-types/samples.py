"""Values of every built-in type of PostgreSQL. The first value of a type is an ordinary one."""

import json


class Expression(str):
    """SQL for a value of a type that accepts no text as input."""


DEFINITIONS = """CREATE TYPE mood AS ENUM ('calm', '', 'a,b', 'NULL', ' "é" ');
CREATE DOMAIN amount AS numeric(12, 3) CHECK (VALUE <> 7);
CREATE DOMAIN numbers AS int[];
CREATE TYPE pair AS (number float8, words text[]);
CREATE TABLE measured AS SELECT n % 3 a, n % 6 b FROM generate_series(1, 99) n;
CREATE STATISTICS measures ON a, b FROM measured;
ANALYZE measured"""
# PostgreSQL moves an uncompressed value of this size out of its row.
LARGE_BYTES = 2400
LARGE = "0123456789" * 300
WORDS = ["plain", "", " ", "NULL", " it's \"a\\b\" {c,d};(e) ", "\t\r\n\x01\x7f", "e\u0301\u202e\ufeff\uffff\u2028😀\U0010fffd"]
DOCUMENTS = ['{"a": 1}', "null", '""', "[]", "{}", "1.10", "18446744073709551616", json.dumps(WORDS), json.dumps(LARGE)]
FLOATS = ["1.5", "0", "-0", "0.1", "NaN", "Infinity", "-Infinity"]
DAYS = ["2024-02-29", "1970-01-01", "1969-12-31", "1582-10-10", "0001-01-01", "0001-12-31 BC", "4714-11-24 BC", "10000-01-01"]
DAYS += ["infinity", "-infinity"]
MOMENTS = [*DAYS, "2024-02-29 15:01:00.123456", "1969-12-31 23:59:59.999999", "0044-03-15 12:00:00.001 BC"]
TIMES = ["15:01:00.123456", "00:00", "00:00:00.000001", "23:59:59.999", "24:00"]
POINTS = ["(1.5,2)", "(0,-0)", "(NaN,Infinity)", "(5e-324,-1.7976931348623157e308)"]
MANY_POINTS = ",".join(f"({n},{n % 7})" for n in range(200))
SNAPSHOTS = ["10:20:10,14", "1:1:", f"1:999:{','.join(map(str, range(1, 400)))}"]
RANGES = {
    "int4": ["[1,5)", "[-2147483648,2147483647)"],
    "int8": ["[1,5)", "[-9223372036854775808,9223372036854775807)"],
    "num": ["[1.50,2]", "(-Infinity,NaN]", f"[0,1{LARGE * 2})"],
    "date": ["[2024-01-01,2024-02-29)", "[4714-11-24 BC,infinity]"],
    "ts": ["[2024-01-01 01:02:03.456789,2025-01-01)", "[-infinity,0044-03-15 BC]"],
    "tstz": ["[2024-01-01 01:02:03.456789+05:30,2025-01-01)", "[0044-03-15 BC,infinity]"],
}


def integers(bits: int) -> list[str]:
    return ["1", "0", "-1", str(2 ** (bits - 1) - 1), str(-(2 ** (bits - 1)))]


def statistic(column: str) -> list[str]:
    return [Expression(f"(SELECT {column} FROM pg_statistic_ext_data)")]


SAMPLES: dict[str, list[str]] = {
    "bool": ["t", "f"],
    "int2": integers(16),
    "int4": integers(32),
    "int8": [*integers(64), "9007199254740993"],
    "float4": [*FLOATS, "3.4028235e38", "-3.4028235e38", "1e-45", "7.038531e-26", "16777216"],
    "float8": [*FLOATS, "1.7976931348623157e308", "5e-324", "0.30000000000000004", "2.2250738585072011e-308", "1e23"],
    "numeric": ["1.5", "0", "1.500", "-128", "1000", "1e-16383", "-1e131071", f"{LARGE}.{LARGE}"],
    "numeric(12,3)": ["1.5", "0", "-999999999.999", "0.001"],
    "numeric(1000,500)": ["1.5", f"-{'9' * 500}.{'9' * 500}", "1e-500"],
    "numeric(20,0)": ["1", "0", "18446744073709551615"],
    "numeric(3,-2)": ["100", "0", "-99900"],
    "numeric(2,5)": ["0.00012", "0", "-0.00099"],
    "money": ["1.50", "0", "-0.01", "92233720368547758.07", "-92233720368547758.08"],
    **{name: [*WORDS, LARGE] for name in ("text", "varchar", "bpchar", "refcursor")},
    **{name: WORDS for name in ("varchar(30)", "bpchar(30)", "name")},
    '"char"': ["a", "", " ", "\\", "\\377"],
    "bytea": ["\\x01", "\\x", "\\x00", "\\x00ff80275c", "\\x5c783031", f"\\x{LARGE * 2}"],
    "bit(1)": ["1", "0"],
    "bit(10)": ["1000000001", "0000000000", "0000000001", "1111111111"],
    "bit(70000)": ["1" * 70000, "0" * 69999 + "1"],
    "varbit": ["101", "", "10000000", "10" * 12000],
    "varbit(1)": ["1", "0"],
    "varbit(10)": ["1000000001", "0000000001"],
    "date": [*DAYS, "5874897-12-31"],
    **{name: TIMES for name in ("time", "time(3)", "time(0)")},
    "timetz": [f"{time}+00" for time in TIMES[:-1]],
    "timestamp": [*MOMENTS, "294247-01-10 04:00:25.199999"],
    **{name: MOMENTS for name in ("timestamp(3)", "timestamp(0)", "timestamptz(3)")},
    "timestamptz": [*MOMENTS, "294276-12-31 23:59:59.999999", "1880-01-01 00:00+00:53:28"],
    "interval": ["01:02:03.456789", "0", "-00:00:00.000001", "1 day", "25 hours", "1 day -1 hour", "2562047788:00:54.775807"],
    "interval day to second(3)": ["3 days 01:02:03.456", "-3 days"],
    "uuid": ["a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "0" * 32, "f" * 32],
    "json": [*DOCUMENTS, '{"b":1,  "a":2}', '{"a": 1, "a": 2}', "-0", "1e2"],
    "jsonb": [*DOCUMENTS, "1e400"],
    "jsonpath": ["$.a", 'strict $."é"[*] ? (@ > 1.50)', f'$."{LARGE}"'],
    "xml": ["<a>b</a>", "", "text <b/> &amp; 😀", '<?xml version="1.1" standalone="yes"?><a  b=\'c\'/>', f"<a>{LARGE}</a>"],
    "tsvector": ["a:1A b:2,16383", "", "'it''s' 'a\\\\b' é", " ".join(map(str, range(600)))],
    "tsquery": ["a & !b", "", "'it''s':*AB <2> (é | c)"],
    "inet": ["192.168.0.1", "0.0.0.0/0", "10.1.2.3/8", "::ffff:1.2.3.4", "ffff::1/127"],
    "cidr": ["10.0.0.0/8", "0.0.0.0/0", "255.255.255.255/32", "::/0"],
    "macaddr": ["08:00:2b:01:02:03", "ff:ff:ff:ff:ff:ff"],
    "macaddr8": ["08:00:2b:01:02:03:04:05", "00:00:00:00:00:00:00:00"],
    "point": POINTS,
    **{name: [f"({point},(3,4))" for point in POINTS] for name in ("lseg", "box")},
    "line": ["{1,2,3}", "{-0,1,0}", "{NaN,Infinity,5e-324}"],
    "circle": [*(f"<{point},1>" for point in POINTS), "<(0,0),0>", "<(0,0),Infinity>"],
    "path": ["[(1,2),(3,4)]", "((1,2),(3,4),(1,2))", *(f"[{point}]" for point in POINTS), f"[{MANY_POINTS}]"],
    "polygon": ["((1,2),(3,4),(5,0))", "((1,2),(3,4),(1,2))", *(f"({point})" for point in POINTS), f"({MANY_POINTS})"],
    **{f"{name}range": [*ranges, "empty", "(,)"] for name, ranges in RANGES.items()},
    **{f"{name}multirange": [*(f"{{{it}}}" for it in ranges), "{}", "{(,)}"] for name, ranges in RANGES.items() if name != "int4"},
    "int4multirange": ["{[1,2),[5,7)}", "{}", "{(,)}", "{" + ",".join(f"[{n},{n + 1})" for n in range(0, 900, 3)) + "}"],
    **{name: ["1", "0", "4294967295"] for name in ("oid", "xid", "cid")},
    "xid8": ["1", "0", "18446744073709551615"],
    "tid": ["(0,1)", "(4294967295,65535)"],
    "pg_lsn": ["16/B374D848", "0/0", "FFFFFFFF/FFFFFFFF"],
    **{name: SNAPSHOTS for name in ("pg_snapshot", "txid_snapshot")},
    "int2vector": ["1 2", "", "-32768 32767"],
    "oidvector": ["1 2", "", "4294967295"],
    "aclitem": ["postgres=r*w/postgres", "=r/postgres"],
    "regclass": ["pg_class", "measured", "-", "4294967295"],
    "regcollation": ['"C"', "-"],
    "regconfig": ["english", "-"],
    "regdictionary": ["simple", "-"],
    "regnamespace": ["public", "-"],
    "regoper": ["||/", "0"],
    "regoperator": ["+(integer,integer)", "0"],
    "regproc": ["now", "-"],
    "regprocedure": ["sum(integer)", "-"],
    "regrole": ["postgres", "-"],
    "regtype": ["integer", "mood", "timestamptz[]", "-"],
    "pg_node_tree": [Expression("(SELECT ev_action FROM pg_rewrite WHERE ev_class = 'pg_roles'::regclass)")],
    "pg_ndistinct": statistic("stxdndistinct"),
    "pg_dependencies": statistic("stxddependencies"),
    "pg_mcv_list": statistic("stxdmcv"),
    "mood": ["calm", "", "a,b", "NULL", ' "é" '],
    "amount": ["1.5", "0", "-999999999.999"],
    "numbers": ["{1,2}", "{}"],
    "pair": ["(1.5,{a})", "(,)", '(NaN,"{NULL,""a b""}")', f"(-0,{{{LARGE}}})"],
}
# Only an index can contain a value of these types.
INDEX_TYPES = {"gtsvector", "pg_brin_bloom_summary", "pg_brin_minmax_multi_summary"}
# These values may stop a task, so each of them gets a table of its own.
UNUSUAL: dict[str, list[str]] = {
    "numeric": ["NaN", "Infinity", "-Infinity"],
    "numeric(12,3)": ["NaN"],
    "amount": ["NaN"],
    "timestamp": ["294247-01-10 04:00:30", "294276-12-31 23:59:59.999999"],
    "timestamp(3)": ["294276-12-31 23:59:59.999"],
    "timetz": ["12:00+05:30", "00:00-15:59:59", "24:00+00"],
    "interval": ["1 year -1 mon 1 day", "178956970 years 7 mons 2147483647 days", "-2147483648 days"],
    "varbit": ["001"],
    "varbit(1)": [""],
    "varbit(10)": ["101"],
    "json": ['"\\u0000"', '"\\ud800"', "1e999999"],
}
# PostgreSQL has these values since version 17.
RECENT = {"interval": ["infinity", "-infinity"]}
