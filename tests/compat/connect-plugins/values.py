"""Random schemas and values, in the notation that the README describes."""

import math
import struct
from random import Random
from typing import Any

Json = Any

DAY_MS = 86_400_000
LOGICAL = "org.apache.kafka.connect.data."
INTEGERS = {"INT8": "Byte", "INT16": "Short", "INT32": "Integer", "INT64": "Long"}
CASTABLE = [*INTEGERS, "FLOAT32", "FLOAT64", "BOOLEAN", "STRING"]
PHYSICAL = {"Decimal": "BYTES", "Date": "INT32", "Time": "INT32", "Timestamp": "INT64"}
SCALARS = [*CASTABLE, "STRING", "INT64", "BYTES", *PHYSICAL]
NAMES = ["a", "b", "id", "ts", "q", "a.b", "name", "Aa", "BB", "größe", "😀", "x`", "a b"]
NUMBERS = """0 -0 -0.0 1 +1 007 127 128 -129 32768 2147483648 9223372036854775807 1.0 1.50 .5 5.
    9223372036854775808 -1.5E21 1e3 1E+19 1e39 1e400 1e-400 0e9 0.1 16777217.000000001 1.5f 2d 1e
    123456789012345678901234567890 1e99999999999 NaN -Infinity inf nan - 1_0 --1""".split()
WORDS = ["", " ", "text", "true", "TRUE", "false", "null", " 12 ", "2020-02-30", "10:30:00.000Z"]


class Values(Random):
    def chance(self, probability: float) -> bool:
        return self.random() < probability

    def one(self, *choices: Json) -> Json:
        return self.choice(choices)

    def some(self, most: int) -> range:
        return range(self.randint(0, most))

    def name(self) -> str:
        return self.choice(NAMES[: self.one(2, 4, len(NAMES))])

    def names(self, depth: int) -> list[str]:
        """Mostly few, but enough to cross the sizes at which a hash map grows."""
        names = [self.name() for _ in self.some(3 * depth + 2)]
        if self.chance(0.04 * depth):
            names += [f"column_{self.randrange(999)}" for _ in self.some(28)]
        return list(dict.fromkeys(names))

    def text(self) -> str:
        characters = self.choices('ab z"\\/\n\t\b\0\x1f\x7fé€Š\u2028😀,:[', k=self.randrange(6))
        padding = "x" * self.one(0, 0, 15, 33)
        return self.one(padding + "".join(characters), self.choice(NUMBERS), self.choice(WORDS))

    def integer(self, bits: int) -> int:
        limit = 1 << self.one(bits - 1, self.randrange(bits))
        return self.one(-limit, limit - 1, *[self.randrange(-limit, limit)] * 4)

    def instant(self) -> int:
        new_year = int(self.randrange(80) * 365.25 * DAY_MS) + self.integer(30)
        return self.one(self.randrange(1 << 41), new_year, self.integer(48), self.integer(64))

    def real(self, code: str) -> str:
        size = struct.calcsize(code)
        bits = self.one(self.randbytes(size), self.randrange(30).to_bytes(size, "big"))
        number = self.one(
            struct.unpack(">" + code, bits)[0],
            self.integer(16) * 10.0 ** self.randint(-8, 22),
            self.integer(self.one(25, 54)) / 2 ** self.randrange(12),
            2.0 ** self.randint(-100, 100),
            self.one(0.0, -0.0, 1e7, 1e-3, math.inf, -math.inf, math.nan),
        )
        return repr(number).replace("inf", "Infinity").replace("nan", "NaN")

    def schema(self, depth: int, kind: str = "") -> Json:
        nested = ["STRUCT"] * 4 + ["ARRAY", "MAP"] if depth > 0 else []
        kind = kind or self.choice(SCALARS + nested)
        schema = {"type": PHYSICAL.get(kind, kind)}
        properties = {
            "name": "N",
            "version": 3,
            "doc": "é\n",
            "parameters": [["z", ""], ["k", "v"]],
        }
        schema |= {key: value for key, value in properties.items() if self.chance(0.08)}
        if kind in PHYSICAL:
            schema["name"] = LOGICAL + kind
        if kind == "Decimal" and self.chance(0.97):
            schema["parameters"] = [["scale", str(self.one(0, 2, 2, 12, -3))]]
        if kind == "STRUCT":
            schema["fields"] = [[name, self.schema(depth - 1)] for name in self.names(depth)]
        if kind in ("ARRAY", "MAP"):
            schema["values"] = self.schema(depth - 1)
        if kind == "MAP":
            keys = self.one("STRING", self.one("INT8", "INT64", "BOOLEAN", "Decimal", "Timestamp"))
            schema["keys"] = self.schema(0, keys)
        if self.chance(0.2) and "STRUCT" not in str(schema):
            schema["default"] = self.present(schema)
        if self.chance(0.4):
            schema["optional"] = True
        return schema

    def value(self, schema: Json) -> Json:
        return None if "optional" in schema and self.chance(0.25) else self.present(schema)

    def present(self, schema: Json) -> Json:
        match kind := kind_of(schema):
            case "FLOAT32":
                return ["Float", self.real("f")]
            case "FLOAT64":
                return ["Double", self.real("d")]
            case "BOOLEAN":
                return self.chance(0.5)
            case "STRING":
                return self.text()
            case "BYTES":
                return ["Bytes", self.randbytes(self.randrange(6)).decode("latin1")]
            case "Decimal":
                scale = int(dict(schema.get("parameters", [])).get("scale", 1)) + self.chance(0.02)
                return ["BigDecimal", f"{self.integer(self.one(8, 100))}E{-scale}"]
            case "Date" if self.chance(0.97):
                return ["Date", str(self.integer(22) * DAY_MS)]
            case "Time" if self.chance(0.97):
                return ["Date", str(self.one(0, DAY_MS, self.randrange(DAY_MS)))]
            case "Date" | "Time" | "Timestamp":
                return ["Date", str(self.instant())]
            case "ARRAY":
                return ["List", [self.value(schema["values"]) for _ in self.some(3)]]
            case "MAP":
                keys = {
                    str(key): key for key in (self.present(schema["keys"]) for _ in self.some(4))
                }
                return ["Map", [[key, self.value(schema["values"])] for key in keys.values()]]
            case "STRUCT":
                return ["Struct", [self.field(field) for _, field in schema["fields"]]]
        return [INTEGERS[kind], str(self.integer(int(kind[3:])))]

    def field(self, schema: Json) -> Json:
        return None if "default" in schema and self.chance(0.3) else self.value(schema)

    def schemaless(self, depth: int) -> Json:
        if self.chance(0.2 * depth * depth):
            return ["Map", [[name, self.schemaless(depth - 1)] for name in self.names(depth)]]
        schema = self.schema(0, self.one(*CASTABLE, "STRING", "INT64", "ARRAY", "MAP", ""))
        return self.value(schema)

    def data(self, schema: Json) -> Json:
        """Mostly a value of the schema or a map, and at times an invalid value."""
        if self.chance(0.35):
            return {"value": self.schemaless(2)}
        if self.chance(0.05):
            return {"schema": schema, "value": None}
        data = {"schema": schema, "value": self.value(schema)}
        if schema["type"] == "STRUCT" and schema["fields"] and data["value"] and self.chance(0.05):
            data["value"][1][-1] = None
        return data | ({"schemaless": True} if self.chance(0.05) else {})

    def damage(self, text: str, insertions: str) -> str:
        at = self.randint(0, len(text))
        return text[:at] + self.one("", *insertions) + text[at + self.one(0, 0, 1, 1, len(text)) :]


def kind_of(schema: Json) -> str:
    name = schema.get("name", "")
    return name.removeprefix(LOGICAL) if name.startswith(LOGICAL) else schema["type"]
