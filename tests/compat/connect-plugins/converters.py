"""Cases for the converters: values to serialize, and valid and malformed bytes to deserialize."""

import base64
import json
import re

from values import DAY_MS, NUMBERS, WORDS, Json, Values, kind_of

BINARY = {
    "Boolean": "BOOLEAN",
    "ByteArray": "BYTES",
    "Double": "FLOAT64",
    "Float": "FLOAT32",
    "Integer": "INT32",
    "Long": "INT64",
    "Short": "INT16",
}
ENCODINGS = """UTF-8 UTF-8 utf8 UTF-16 UTF-16BE UTF-16LE UTF-32 UTF-32BE UTF-32LE US-ASCII latin1
    ISO-8859-15 windows-1252 none""".split()
ODD_JSON = """null true {} [] [[1,2]] [[1]] {"a":1,"b":2,"\\u0061":3} "" "AQ" "AR==AQ==" "AAAA\\nAQ=="
    "\\ud83d" "\\/" 1.9 -0.0 007 -3e10 1e400 86400001 18446744073709551617""".split()
EDGE_JSON = ['{"\\ud83d":1}', '{"\\ude00":1}', "9" * 1000, "9" * 1001, "[" * 1001 + "]" * 1001]
TIMES = ["2020-01-02", "1-2-3 abcd", "2020-01-02T03:04:05.678Z", "25\\:04\\:05.678Z"]


class Converters(Values):
    def binary_case(self) -> Json:
        name, kind = self.choice(list(BINARY.items()))
        inputs = [self.data(self.schema(0, it)) for it in (kind, kind, "")]
        inputs += [self.randbytes(size).decode("latin1") for size in (0, 1, 2, 4, 8)]
        return case(f"converters.{name}Converter", {}, [*inputs, None, "\0", "\1"])

    def string_case(self) -> Json:
        key = self.one(*["converter.encoding"] * 5, "value.serializer.encoding")
        # Java prints a random number for a byte array.
        inputs = [it for it in self.data_list() if "Bytes" not in str(it)]
        noise = "".join(self.choices("a\0\0\x80\xa0\xbf\xc3\xd8\xdc\xe2\xed\xf0\xfe\xff", k=7))
        inputs += [self.encode(self.text(), 0.5), self.randbytes(8).decode("latin1"), None]
        encoding = self.choice(ENCODINGS)
        inputs += [] if "32" in encoding else [noise]
        return case("storage.StringConverter", {key: encoding}, inputs)

    def header_case(self) -> Json:
        texts = [self.literal(2) for _ in range(6)]
        texts += [self.damage(text, ' ,:"[]{}\\') for text in texts[:3]]
        inputs = self.data_list() + [self.encode(text, 0) for text in texts]
        return case("storage.SimpleHeaderConverter", {}, inputs)

    def json_write_case(self) -> Json:
        mismatch = {"schema": self.schema(1), "value": self.value(self.schema(0))}
        return case("json.JsonConverter", self.json_config(), [*self.data_list(), mismatch])

    def json_read_case(self) -> Json:
        config = self.json_config()
        schemas = [(it, self.schema_json(it)) for it in (self.schema(2), self.schema(1, "STRUCT"))]
        if self.chance(0.15):
            config["schema.content"] = schemas[0][1]
        inputs = []
        for schema, schema_text in self.choices(schemas, k=4):
            text = self.value_json(schema, self.value(schema))
            if "schema.content" in config:
                # A string may meet a float of the other schema, and Java reads these as 0.
                text = re.sub('"(NaN|-?Infinity)"', lambda it: it[0].lower(), text)
            elif config.get("schemas.enable") != "false":
                text = self.object([("schema", schema_text), ("payload", text)])
            # Damage can leave an unpaired surrogate in a name, which Java rejects only in UTF-8.
            if self.chance(0.2):
                inputs.append(self.encode(self.damage(text, ' ,:"[]{}\\0-.ex\n'), 0))
            else:
                inputs.append(self.encode(text, 0.05))
        odd = self.choice(NUMBERS + ODD_JSON + WORDS + EDGE_JSON) + self.one("", "", " x", ",", "x")
        return case("json.JsonConverter", config, [*inputs, self.one(odd, odd, None, '"\xff"')])

    def data_list(self) -> list[Json]:
        schema = self.schema(2)
        return [self.data(schema) for _ in range(3)]

    def json_config(self) -> dict[str, str]:
        config = {
            "schemas.enable": self.one(*["false"] * 20, " TRUE", "no"),
            "decimal.format": self.one(*["numeric"] * 20, "BASE64", "text"),
            "replace.null.with.default": "false",
            "schemas.cache.size": self.one("0", "1", "-1"),
        }
        return {key: value for key, value in config.items() if self.chance(0.35)}

    def encode(self, text: str, other_encodings: float) -> str:
        other = self.one("utf-8-sig", "utf-16", "utf-16-be", "utf-16-le", "utf-32", "utf-32-be")
        return text.encode(other if self.chance(other_encodings) else "utf-8").decode("latin1")

    def literal(self, depth: int) -> str:
        if not self.chance(0.3 * depth):
            number = self.one(str(self.integer(64)), self.real("d"), self.choice(NUMBERS))
            return self.one(number, number, self.choice(TIMES + WORDS), f'"{self.text()}"')
        items = [self.literal(depth - 1) for _ in self.some(3)]
        if self.chance(0.5):
            return "[" + self.one(",", " , ").join(items) + "]"
        keys = (self.one(f'"{self.name()}"', self.literal(0)) for _ in items)
        return "{" + ",".join(f"{key}: {it}" for key, it in zip(keys, items, strict=True)) + "}"

    def schema_json(self, schema: Json) -> str:
        return self.object(self.schema_members(schema))

    def schema_members(self, schema: Json) -> list[tuple[str, str]]:
        kind = {"FLOAT32": "float", "FLOAT64": "double"}.get(schema["type"], schema["type"].lower())
        members = []
        for key, value in (schema | {"type": kind}).items():
            if key == "fields":
                fields = ([*self.schema_members(it), ("field", f'"{name}"')] for name, it in value)
                text = "[" + ",".join(map(self.object, fields)) + "]"
            elif key in ("keys", "values"):
                text = self.schema_json(value)
            elif key == "default":
                text = self.value_json(schema, value)
            else:
                text = json.dumps(dict(value) if key == "parameters" else value)
            members.append(("items" if (kind, key) == ("array", "values") else key, text))
        return members + [("default", self.choice(ODD_JSON[:4]))] * self.chance(0.01)

    def value_json(self, schema: Json, value: Json) -> str:
        if self.chance(0.05):
            return self.choice(ODD_JSON)
        if not isinstance(value, list):
            return json.dumps(value, ensure_ascii=self.chance(0.5))
        content = value[1]
        match kind_of(schema):
            case "BYTES":
                return '"' + base64.b64encode(content.encode("latin1")).decode() + '"'
            case "Decimal" if self.chance(0.5):
                return '"' + base64.b64encode(self.randbytes(self.randrange(12))).decode() + '"'
            case "Date":
                return str(int(content) // DAY_MS)
            case "ARRAY":
                return "[" + ",".join(self.value_json(schema["values"], it) for it in content) + "]"
            case "MAP":
                entries = [(key, self.value_json(schema["values"], it)) for key, it in content]
                if schema["keys"]["type"] == "STRING":
                    return self.object(entries)
                pairs = (f"[{self.value_json(schema['keys'], key)},{it}]" for key, it in entries)
                return "[" + ",".join(pairs) + "]"
            case "STRUCT":
                fields = zip(schema["fields"], content, strict=True)
                return self.object([(name, self.value_json(of, it)) for (name, of), it in fields])
        return content

    def object(self, members: list[tuple[str, str]]) -> str:
        """At times with a repeated, additional or missing member, or in another order."""
        if members and self.chance(0.04):
            members.append((self.one(self.choice(members)[0], "schema"), self.choice(ODD_JSON)))
        if self.chance(0.1):
            self.shuffle(members)
            members = members[self.chance(0.2) :]
        separator = self.one(",", ",", " ,\r\n\t")
        return "{" + separator.join(f"{json.dumps(name)}:{text}" for name, text in members) + "}"


def case(plugin: str, config: dict[str, str], inputs: list[Json]) -> Json:
    return {"plugins": [[plugin, config]], "inputs": inputs}
