"""Requests and responses as dictionaries, encoded by the definitions in crates/base/protocol/messages.

A request may set fields of any version, and each version sends those that it has.
"""

import io
import re
import socket
import struct
from collections import namedtuple
from functools import cache
from pathlib import Path

from waiting import SECONDS_MAX, Failure

DEFINITIONS = Path(__file__).resolve().parents[3] / "crates/base/protocol/messages"
FORMATS = {
    "bool": ">?",
    "int8": ">b",
    "int16": ">h",
    "uint16": ">H",
    "int32": ">i",
    "int64": ">q",
    "float64": ">d",
    "uuid": "16s",
}
NO_ID = bytes(16)
DEFAULTS = {"null": None, "true": True}
EMPTY = {"uuid": NO_ID, "string": "", "bytes": b"", "records": b""}
VERSION_END = 1 << 15

Field = namedtuple("Field", "name type versions default tag")
Message = namedtuple("Message", "flexible_versions structs")
Api = namedtuple("Api", "key request response")


def versions(text):
    """A range such as `3`, `3-5` or `3+`."""
    if text.endswith("+"):
        return range(int(text[:-1]), VERSION_END)
    first, _, last = text.partition("-")
    return range(int(first), int(last or first) + 1)


def parse_field(line):
    name, kind, present, *_ = line.split()
    default = [] if kind.startswith("[") else EMPTY.get(kind, 0 if kind in FORMATS else {})
    if given := re.search(r"default ([^,]+)", line):
        default = DEFAULTS[given[1]] if given[1] in DEFAULTS else int(given[1])
    tag = re.search(r"tag (\d+)", line)
    return Field(name, kind, versions(present), default, tag and int(tag[1]))


def parse_message(text):
    """The fields of the message itself are those of the struct without a name."""
    head, *lines = text.strip().splitlines()
    flexible = re.search(r"flexible( \S+\+)?", head)
    structs, parents = {}, [""]
    for line in lines:
        field = parse_field(line)
        depth = (len(line) - len(line.lstrip())) // 2
        structs.setdefault(parents[depth - 1], []).append(field)
        parents[depth:] = [field.type.strip("[]")]
    return Message(versions(flexible[1] or "0+") if flexible else (), structs)


@cache
def apis():
    """All APIs by name."""
    found = {}
    for file in DEFINITIONS.glob("[0-9]*.txt"):
        text = re.sub(r"(?m)^ *#.*\n| +#.*", "", file.read_text())
        head, request, response = re.split(r"(?m)^(?:request|response) ", text)
        _, key, name, *_ = head.split()
        found[name] = Api(int(key), parse_message(request), parse_message(response))
    return found


def varint(number):
    low, high = number & 0x7F, number >> 7
    return bytes([low | 0x80]) + varint(high) if high else bytes([low])


def read_varint(source):
    (byte,) = source.read(1)
    return byte if byte < 0x80 else byte & 0x7F | read_varint(source) << 7


def read_fixed(source, kind):
    return struct.unpack(FORMATS[kind], source.read(struct.calcsize(FORMATS[kind])))[0]


class Codec:
    """One version of a message."""

    def __init__(self, message, version):
        self.is_flexible = version in message.flexible_versions
        self.names = {name: {it.name for it in fields} for name, fields in message.structs.items()}
        self.structs = {
            name: [field for field in fields if version in field.versions]
            for name, fields in message.structs.items()
        }

    def encode(self, kind, value):
        if kind in FORMATS:
            return struct.pack(FORMATS[kind], value)
        if kind in self.structs:
            return b"\xff" if value is None else self._encode_struct(kind, value)
        if kind == "string" and value is not None:
            value = value.encode()
        length = -1 if value is None else len(value)
        prefix = varint(length + 1) if self.is_flexible else self.encode(length_type(kind), length)
        if kind.startswith("["):
            return prefix + b"".join(self.encode(kind[1:-1], each) for each in value or ())
        return prefix + (value or b"")

    def _encode_struct(self, kind, values):
        if unknown := values.keys() - self.names[kind]:
            raise Failure(f"the struct `{kind}` has no fields {unknown}")
        plain, tagged = [], []
        for field in self.structs[kind]:
            data = self.encode(field.type, values.get(field.name, field.default))
            # A struct that may be null starts with a byte that says whether it is.
            is_nullable = field.type in self.structs and field.default is None
            if is_nullable and values.get(field.name) is not None:
                data = b"\x01" + data
            if field.tag is None:
                plain.append(data)
            elif field.name in values:
                tagged.append(varint(field.tag) + varint(len(data)) + data)
        tags = [varint(len(tagged)), *tagged] if self.is_flexible else []
        return b"".join(plain + tags)

    def decode(self, kind, source):
        if kind in FORMATS:
            return read_fixed(source, kind)
        if kind in self.structs:
            return self._decode_struct(kind, source)
        if self.is_flexible:
            length = read_varint(source) - 1
        else:
            length = read_fixed(source, length_type(kind))
        if length < 0:
            return None
        if kind.startswith("["):
            return [self.decode(kind[1:-1], source) for _ in range(length)]
        return source.read(length).decode() if kind == "string" else source.read(length)

    def _decode_struct(self, kind, source):
        values, tagged = {}, {}
        for field in self.structs[kind]:
            is_nullable = field.type in self.structs and field.default is None
            if field.tag is not None:
                tagged[field.tag] = field
            elif is_nullable and read_fixed(source, "int8") < 0:
                values[field.name] = None
            else:
                values[field.name] = self.decode(field.type, source)
        for _ in range(read_varint(source) if self.is_flexible else 0):
            field = tagged[read_varint(source)]
            data = io.BytesIO(source.read(read_varint(source)))
            values[field.name] = self.decode(field.type, data)
        return values


def length_type(kind):
    return "int16" if kind == "string" else "int32"


@cache
def codecs(api, version):
    return Codec(apis()[api].request, version), Codec(apis()[api].response, version)


def encode_request(api, version, fields):
    """The header and the body. The header has no client id."""
    codec, _ = codecs(api, version)
    header = struct.pack(">hhih", apis()[api].key, version, 0, -1)
    return header + (b"\0" if codec.is_flexible else b"") + codec.encode("", fields)


class Connection:
    """A connection from the address `host` to a port of 127.0.0.1, with a PLAIN login."""

    def __init__(self, port, host, user, password):
        self.socket = socket.create_connection(("127.0.0.1", port), SECONDS_MAX, (host, 0))
        self.reader = self.socket.makefile("rb")
        names = {api.key: name for name, api in apis().items()}
        self.versions = {
            names[each["ApiKey"]]: range(each["MinVersion"], each["MaxVersion"] + 1)
            for each in self.send("ApiVersions", {}, 0)["ApiKeys"]
        }
        self.send("SaslHandshake", {"Mechanism": "PLAIN"})
        login = self.send("SaslAuthenticate", {"AuthBytes": f"\0{user}\0{password}".encode()})
        if login["ErrorCode"]:
            raise Failure(f"log in as {user}: {login}")

    def send(self, api, fields, version=None):
        """Returns the response. The default version is the latest that the listener supports."""
        version = self.versions[api][-1] if version is None else version
        request = encode_request(api, version, fields)
        self.socket.sendall(struct.pack(">i", len(request)) + request)
        if not self.reader.peek(1):
            raise Failure(f"the node has closed the connection after {api} v{version} {fields}")
        frame = io.BytesIO(self.reader.read(read_fixed(self.reader, "int32")))
        _, codec = codecs(api, version)
        frame.seek(5 if codec.is_flexible and api != "ApiVersions" else 4)
        return codec.decode("", frame)

    def close(self):
        self.reader.close()
        self.socket.close()


def batch(producer_id=-1):
    """A record batch with one empty record. With a producer id, it is transactional."""
    is_transactional = producer_id >= 0
    epoch = sequence = 0 if is_transactional else -1
    attributes = 0x10 if is_transactional else 0
    header = struct.pack(">hiqqqhii", attributes, 0, -1, -1, producer_id, epoch, sequence, 1)
    checked = header + bytes([12, 0, 0, 0, 1, 0, 0])
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, crc32c(checked)) + checked


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF
